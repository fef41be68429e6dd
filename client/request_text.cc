#include "client/request_text.h"

#include <fmt/core.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <string_view>

#include "api/methods.h"
#include "api/proto/backuppb.pb.h"
#include "api/proto/coprocessor.pb.h"
#include "api/proto/feedpb.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/quote.h"

namespace orrery {
namespace {

using ProtoField = google::protobuf::FieldDescriptor;
using ProtoMessage = google::protobuf::Message;

/// Empty messages of one method; both null if it does not use protobuf.
struct Prototypes {
  const ProtoMessage* request = nullptr;
  const ProtoMessage* response = nullptr;
};

template <class Request, class Response>
Prototypes Both() {
  return {&Request::default_instance(), &Response::default_instance()};
}

Prototypes PrototypesOf(RpcMethod method) {
  namespace kv = kvrpcpb;
  switch (static_cast<StoreMethod>(method.number())) {
    case StoreMethod::kRawGet: return Both<kv::RawGetRequest, kv::RawGetResponse>();
    case StoreMethod::kRawBatchGet: return Both<kv::RawBatchGetRequest, kv::RawBatchGetResponse>();
    case StoreMethod::kRawPut: return Both<kv::RawPutRequest, kv::RawPutResponse>();
    case StoreMethod::kRawBatchPut: return Both<kv::RawBatchPutRequest, kv::RawBatchPutResponse>();
    case StoreMethod::kRawDelete: return Both<kv::RawDeleteRequest, kv::RawDeleteResponse>();
    case StoreMethod::kRawBatchDelete: return Both<kv::RawBatchDeleteRequest, kv::RawBatchDeleteResponse>();
    case StoreMethod::kRawScan: return Both<kv::RawScanRequest, kv::RawScanResponse>();
    case StoreMethod::kRawBatchScan: return Both<kv::RawBatchScanRequest, kv::RawBatchScanResponse>();
    case StoreMethod::kRawDeleteRange: return Both<kv::RawDeleteRangeRequest, kv::RawDeleteRangeResponse>();
    case StoreMethod::kRawGetKeyTtl: return Both<kv::RawGetKeyTTLRequest, kv::RawGetKeyTTLResponse>();
    case StoreMethod::kRawCompareAndSwap: return Both<kv::RawCASRequest, kv::RawCASResponse>();
    case StoreMethod::kRawChecksum: return Both<kv::RawChecksumRequest, kv::RawChecksumResponse>();
    case StoreMethod::kRawMutate: return Both<kv::PrewriteRequest, kv::RawBatchPutResponse>();
    case StoreMethod::kKvGet: return Both<kv::GetRequest, kv::GetResponse>();
    case StoreMethod::kKvBatchGet: return Both<kv::BatchGetRequest, kv::BatchGetResponse>();
    case StoreMethod::kKvScan: return Both<kv::ScanRequest, kv::ScanResponse>();
    case StoreMethod::kKvPrewrite: return Both<kv::PrewriteRequest, kv::PrewriteResponse>();
    case StoreMethod::kKvCommit: return Both<kv::CommitRequest, kv::CommitResponse>();
    case StoreMethod::kKvCleanup: return Both<kv::CleanupRequest, kv::CleanupResponse>();
    case StoreMethod::kKvBatchRollback: return Both<kv::BatchRollbackRequest, kv::BatchRollbackResponse>();
    case StoreMethod::kKvCheckTxnStatus: return Both<kv::CheckTxnStatusRequest, kv::CheckTxnStatusResponse>();
    case StoreMethod::kKvCheckSecondaryLocks:
      return Both<kv::CheckSecondaryLocksRequest, kv::CheckSecondaryLocksResponse>();
    case StoreMethod::kKvResolveLock: return Both<kv::ResolveLockRequest, kv::ResolveLockResponse>();
    case StoreMethod::kKvScanLock: return Both<kv::ScanLockRequest, kv::ScanLockResponse>();
    case StoreMethod::kKvTxnHeartBeat: return Both<kv::TxnHeartBeatRequest, kv::TxnHeartBeatResponse>();
    case StoreMethod::kKvPessimisticLock: return Both<kv::PessimisticLockRequest, kv::PessimisticLockResponse>();
    case StoreMethod::kKvPessimisticRollback:
      return Both<kv::PessimisticRollbackRequest, kv::PessimisticRollbackResponse>();
    case StoreMethod::kKvDeleteRange: return Both<kv::DeleteRangeRequest, kv::DeleteRangeResponse>();
    case StoreMethod::kUnsafeDestroyRange: return Both<kv::UnsafeDestroyRangeRequest, kv::UnsafeDestroyRangeResponse>();
    case StoreMethod::kMvccGetByKey: return Both<kv::MvccGetByKeyRequest, kv::MvccGetByKeyResponse>();
    case StoreMethod::kMvccGetByStartTs: return Both<kv::MvccGetByStartTsRequest, kv::MvccGetByStartTsResponse>();
    case StoreMethod::kReadIndex: return Both<kv::ReadIndexRequest, kv::ReadIndexResponse>();
    case StoreMethod::kGetStoreSafeTs: return Both<kv::StoreSafeTSRequest, kv::StoreSafeTSResponse>();
    case StoreMethod::kGetLockWaitInfo: return Both<kv::GetLockWaitInfoRequest, kv::GetLockWaitInfoResponse>();
    case StoreMethod::kCoprocessor: return Both<coprocessor::Request, coprocessor::Response>();
    case StoreMethod::kExport: return Both<backuppb::ExportRequest, backuppb::ExportResponse>();
    case StoreMethod::kPin: return Both<backuppb::PinRequest, backuppb::PinResponse>();
    case StoreMethod::kHoldPins: return Both<backuppb::HoldPinsRequest, backuppb::HoldPinsResponse>();
    case StoreMethod::kFence: return Both<backuppb::FenceRequest, backuppb::FenceResponse>();
    case StoreMethod::kIngest: return Both<backuppb::IngestRequest, backuppb::IngestResponse>();
    case StoreMethod::kFindOccupied:
    case StoreMethod::kEraseIngested: return Both<backuppb::FencedStepRequest, backuppb::FencedStepResponse>();
    case StoreMethod::kChanges: return Both<feedpb::ChangesRequest, feedpb::ChangesResponse>();
    case StoreMethod::kConfirmTerms: return Both<feedpb::ConfirmTermsRequest, feedpb::ConfirmTermsResponse>();
  }
  return {};
}

/// Null if there is no prototype, or the bytes are no such message.
std::unique_ptr<ProtoMessage> ParsedAs(const ProtoMessage* prototype, ByteView bytes) {
  if (prototype == nullptr) return nullptr;
  std::unique_ptr<ProtoMessage> message(prototype->New());
  if (!message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return nullptr;
  return message;
}

bool HasName(const ProtoField& field, std::initializer_list<std::string_view> names) {
  return std::find(names.begin(), names.end(), field.name()) != names.end();
}

std::string SizeText(ByteView value) {
  return fmt::format("{}B", value.size());
}

/// Prints messages by reflection, so that a new field needs no code here. No message type contains itself.
class FieldPrinter {
 public:
  explicit FieldPrinter(ValuePrinter values) : values_(values) {}

  /// The fields that are set, each after a blank.
  std::string Fields(const ProtoMessage& message) {
    if (message.GetDescriptor() == kvrpcpb::Context::descriptor()) {
      return ContextText(static_cast<const kvrpcpb::Context&>(message));
    }
    return PlainFields(message);
  }

  bool saw_error() const { return saw_error_; }

 private:
  std::string ContextText(kvrpcpb::Context context) {
    const std::string route = fmt::format(" region {} epoch {}.{}", context.region_id(),
                                          context.region_epoch().version(), context.region_epoch().conf_ver());
    context.clear_region_id();
    context.clear_region_epoch();
    context.clear_peer();
    if (!context.has_write_name()) return route + PlainFields(context);
    const kvrpcpb::WriteName& name = context.write_name();
    const std::string write =
        fmt::format(" write {:x}#{} lowest_unanswered={}", name.random(), name.number(), name.lowest_unanswered());
    const std::string cut =
        name.cut_at_version() == UINT64_MAX ? "" : fmt::format(" cut_at_version={}", name.cut_at_version());
    context.clear_write_name();
    return route + write + cut + PlainFields(context);
  }

  std::string PlainFields(const ProtoMessage& message) {
    std::string text;
    for (int i = 0; i < message.GetDescriptor()->field_count(); ++i) {
      text += FieldText(message, *message.GetDescriptor()->field(i));
    }
    return text;
  }

  std::string FieldText(const ProtoMessage& message, const ProtoField& field) {
    const google::protobuf::Reflection& reflection = *message.GetReflection();
    const bool is_set =
        field.is_repeated() ? reflection.FieldSize(message, &field) > 0 : reflection.HasField(message, &field);
    // The default of these two is Put, which is worth saying.
    if (!is_set && !HasName(field, {"op", "lock_type"})) return "";
    if (field.name() == "exec_details_v2") return "";
    if (field.name() == "context") return Fields(reflection.GetMessage(message, &field));
    saw_error_ |= HasName(field, {"region_error", "error", "errors", "other_error", "locked"});
    if (!field.is_repeated()) return fmt::format(" {}={}", field.name(), ElementText(message, field, 0));
    std::string list;
    for (int i = 0; i < reflection.FieldSize(message, &field); ++i) {
      list += (i == 0 ? "" : " ") + ElementText(message, field, i);
    }
    return fmt::format(" {}=[{}]", field.name(), list);
  }

  /// `index` counts only for a repeated field.
  std::string ElementText(const ProtoMessage& message, const ProtoField& field, int index) {
    using Reflection = google::protobuf::Reflection;
    const Reflection& reflection = *message.GetReflection();
    const auto get = [&](auto single, auto repeated) {
      return field.is_repeated() ? (reflection.*repeated)(message, &field, index)
                                 : (reflection.*single)(message, &field);
    };
    switch (field.cpp_type()) {
      case ProtoField::CPPTYPE_INT32:
        return fmt::format("{}", get(&Reflection::GetInt32, &Reflection::GetRepeatedInt32));
      case ProtoField::CPPTYPE_INT64:
        return fmt::format("{}", get(&Reflection::GetInt64, &Reflection::GetRepeatedInt64));
      case ProtoField::CPPTYPE_UINT32:
        return fmt::format("{}", get(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32));
      case ProtoField::CPPTYPE_UINT64:
        return fmt::format("{}", get(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64));
      case ProtoField::CPPTYPE_FLOAT:
        return fmt::format("{}", get(&Reflection::GetFloat, &Reflection::GetRepeatedFloat));
      case ProtoField::CPPTYPE_DOUBLE:
        return fmt::format("{}", get(&Reflection::GetDouble, &Reflection::GetRepeatedDouble));
      case ProtoField::CPPTYPE_BOOL: return fmt::format("{}", get(&Reflection::GetBool, &Reflection::GetRepeatedBool));
      case ProtoField::CPPTYPE_ENUM: {
        const int number = get(&Reflection::GetEnumValue, &Reflection::GetRepeatedEnumValue);
        const auto* known = field.enum_type()->FindValueByNumber(number);
        return known == nullptr ? std::to_string(number) : known->name();
      }
      case ProtoField::CPPTYPE_STRING: {
        const std::string bytes = get(&Reflection::GetString, &Reflection::GetRepeatedString);
        const bool is_value = HasName(field, {"value", "values", "previous_value", "short_value", "data", "rows"});
        return is_value ? values_(bytes) : QuotedText(bytes);
      }
      case ProtoField::CPPTYPE_MESSAGE: break;
    }
    const std::string inner = Fields(field.is_repeated() ? reflection.GetRepeatedMessage(message, &field, index)
                                                         : reflection.GetMessage(message, &field));
    return "{" + inner.substr(inner.empty() ? 0 : 1) + "}";
  }

  ValuePrinter values_;
  bool saw_error_ = false;
};

}  // namespace

std::string RequestText(RpcMethod method, StoreId store, ByteView request) {
  const MethodInfo* info = FindMethod(method.number());
  const std::string name = info == nullptr ? fmt::format("method {}", method.number()) : info->name;
  const std::unique_ptr<ProtoMessage> message = ParsedAs(PrototypesOf(method).request, request);
  return fmt::format("{} store {}{}", name, store.value(),
                     message == nullptr ? fmt::format(" {}B", request.size()) : FieldsText(*message, SizeText));
}

std::string ReplyText(RpcMethod method, const RpcReply& reply) {
  if (!reply.status.ok()) return "failed " + QuotedText(reply.status.ToString());
  const ProtoMessage* prototype = PrototypesOf(method).response;
  const std::unique_ptr<ProtoMessage> message = ParsedAs(prototype, reply.payload);
  if (message == nullptr) return fmt::format("{} {}B", prototype == nullptr ? "ok" : "malformed", reply.payload.size());
  return ResponseText(*message, SizeText);
}

std::string FieldsText(const ProtoMessage& request, ValuePrinter values) {
  return FieldPrinter(values).Fields(request);
}

std::string ResponseText(const ProtoMessage& response, ValuePrinter values) {
  FieldPrinter printer(values);
  const std::string fields = printer.Fields(response);
  return (printer.saw_error() ? "refused" : "ok") + fields;
}

}  // namespace orrery
