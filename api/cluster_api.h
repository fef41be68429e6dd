#pragma once

#include <climits>

#include "api/cluster_version.h"
#include "api/methods.h"
#include "api/proto/clusterpb.pb.h"
#include "runtime/base/bytes.h"

namespace orrery {

/// Parses a message of clusterpb.proto. Fails with kInvalidArgument, naming the type, if it is malformed.
template <class Message>
Result<Message> ParseClusterMessage(ByteView bytes) {
  Message message;
  if (bytes.size() <= INT_MAX && message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return message;
  return Status(StatusCode::kInvalidArgument, "malformed " + message.GetTypeName());
}

}  // namespace orrery
