#pragma once

#include <google/protobuf/message.h>

#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/function_ref.h"

/// Access to the fields that many messages of the protocol share. Nothing here suspends.
namespace orrery {

/// nullptr if the request's type has none.
kvrpcpb::Context* MutableContextOf(google::protobuf::Message& request);
/// nullptr if the response has none.
const errorpb::Error* RegionErrorIn(const google::protobuf::Message& response);

/// Calls `visit` for `message` and then for each message within it, at any depth.
void ForEachMessage(const google::protobuf::Message& message,
                    FunctionRef<void(const google::protobuf::Message&)> visit);
void ForEachMutableMessage(google::protobuf::Message& message, FunctionRef<void(google::protobuf::Message&)> visit);

}  // namespace orrery
