#pragma once

#include <string>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "runtime/rpc/rpc_types.h"

namespace google::protobuf {
class Message;
}

/// Formats raw and transactional requests and replies as single lines, for debug logs. Fields have their protobuf names
/// and are left out at their defaults. Keys are quoted and escaped; values appear only as their size. Any bytes are
/// accepted. Nothing suspends. Each call parses its message, so check the log level first, as ORRERY_LOG does.
namespace orrery {

/// Formats a request, such as `KvCommit store 2 region 7 epoch 3.1 start_version=5 keys=["a" "b"] commit_version=9`.
/// For a method of another service, or a malformed request, only the size follows the store.
std::string RequestText(RpcMethod method, StoreId store, ByteView request);

/// Formats a reply as "ok" or "refused" and the response's fields, or as "failed" and the RPC's error. "refused" means
/// that the response holds an error or a blocking lock, even if only for one of its keys.
std::string ReplyText(RpcMethod method, const RpcReply& reply);

/// A function that formats a stored value, for callers that may show more than its size.
using ValuePrinter = std::string (*)(ByteView value);
/// Formats the fields of a parsed request, each preceded by a space.
std::string FieldsText(const google::protobuf::Message& request, ValuePrinter values);
/// Formats a parsed response as "ok" or "refused", followed by its fields.
std::string ResponseText(const google::protobuf::Message& response, ValuePrinter values);

}  // namespace orrery
