#include "workloads/tikv/tikv_methods.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <memory>

#include "api/proto/tikvpb.pb.h"
#include "api/proto/tipb.pb.h"
#include "api/region.h"
#include "runtime/base/assert.h"
#include "server/tikv/tikv_keys.h"
#include "workloads/tikv/api_v2.h"

namespace orrery {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::MessageFactory;

constexpr TikvMethod kMethods[] = {
    {StoreMethod::kRawGet, "raw_get"},
    {StoreMethod::kRawBatchGet, "raw_batch_get"},
    {StoreMethod::kRawPut, "raw_put"},
    {StoreMethod::kRawBatchPut, "raw_batch_put"},
    {StoreMethod::kRawDelete, "raw_delete"},
    {StoreMethod::kRawBatchDelete, "raw_batch_delete"},
    {StoreMethod::kRawScan, "raw_scan"},
    {StoreMethod::kRawBatchScan, "raw_batch_scan"},
    {StoreMethod::kRawDeleteRange, "raw_delete_range"},
    {StoreMethod::kRawGetKeyTtl, nullptr},
    {StoreMethod::kRawCompareAndSwap, nullptr},
    {StoreMethod::kRawChecksum, nullptr},
    {StoreMethod::kKvGet, "get"},
    {StoreMethod::kKvBatchGet, "batch_get"},
    {StoreMethod::kKvScan, "scan"},
    {StoreMethod::kKvPrewrite, "prewrite"},
    {StoreMethod::kKvCommit, "commit"},
    {StoreMethod::kKvCleanup, "cleanup"},
    {StoreMethod::kKvBatchRollback, "batch_rollback"},
    {StoreMethod::kKvCheckTxnStatus, "check_txn_status"},
    {StoreMethod::kKvCheckSecondaryLocks, "check_secondary_locks"},
    {StoreMethod::kKvResolveLock, "resolve_lock"},
    {StoreMethod::kKvScanLock, "scan_lock"},
    {StoreMethod::kKvTxnHeartBeat, "txn_heart_beat"},
    {StoreMethod::kKvPessimisticLock, "pessimistic_lock"},
    {StoreMethod::kKvPessimisticRollback, "pessimistic_rollback"},
    {StoreMethod::kKvDeleteRange, "delete_range"},
    {StoreMethod::kUnsafeDestroyRange, nullptr},
    {StoreMethod::kMvccGetByKey, nullptr},
    {StoreMethod::kMvccGetByStartTs, nullptr},
    {StoreMethod::kReadIndex, nullptr},
    {StoreMethod::kCoprocessor, "coprocessor"},
};

const FieldDescriptor& FieldOf(const Message& batched, const TikvMethod& method) {
  ORRERY_ASSERT(method.batched != nullptr);
  const FieldDescriptor* field = batched.GetDescriptor()->FindFieldByName(method.batched);
  ORRERY_ASSERT_THAT(field != nullptr, method.batched);
  return *field;
}

const google::protobuf::MethodDescriptor& InProtocol(const TikvMethod& method) {
  static const google::protobuf::ServiceDescriptor& service =
      *tikvpb::BatchCommandsRequest::descriptor()->file()->FindServiceByName("Tikv");
  const google::protobuf::MethodDescriptor* known = service.FindMethodByName(method.name());
  ORRERY_ASSERT_THAT(known != nullptr, method.name());
  return *known;
}

std::unique_ptr<Message> Parse(const google::protobuf::Descriptor* type, ByteView bytes) {
  std::unique_ptr<Message> message(MessageFactory::generated_factory()->GetPrototype(type)->New());
  ORRERY_ASSERT(message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
  return message;
}

void CheckApart(const errorpb::EpochNotMatch& told) {
  for (const metapb::Region& a : told.current_regions()) {
    for (const metapb::Region& b : told.current_regions()) {
      const bool apart = &a == &b || !RangesOverlap(a.start_key(), a.end_key(), b.start_key(), b.end_key());
      ORRERY_ASSERT_THAT(apart, "an answer names two regions that hold the same keys");
    }
  }
}

}  // namespace

const char* TikvMethod::name() const {
  return method == StoreMethod::kKvPessimisticRollback ? "KVPessimisticRollback" : MethodName(method);
}

const TikvMethod* FindTikvMethod(RpcMethod method) {
  const auto found = std::find_if(std::begin(kMethods), std::end(kMethods),
                                  [method](const TikvMethod& each) { return RpcMethod(each.method) == method; });
  return found == std::end(kMethods) ? nullptr : found;
}

Bytes ToBatched(const TikvMethod& method, ByteView request) {
  tikvpb::BatchCommandsRequest::Request batched;
  Message& inner = *batched.GetReflection()->MutableMessage(&batched, &FieldOf(batched, method));
  ORRERY_ASSERT(inner.ParseFromArray(request.data(), static_cast<int>(request.size())));
  return batched.SerializeAsString();
}

Bytes FromBatched(const TikvMethod& method, const Bytes& response) {
  tikvpb::BatchCommandsResponse::Response batched;
  ORRERY_ASSERT(batched.ParseFromString(response));
  const FieldDescriptor& field = FieldOf(batched, method);
  ORRERY_ASSERT_THAT(batched.GetReflection()->HasField(batched, &field), method.batched);
  return batched.GetReflection()->GetMessage(batched, &field).SerializeAsString();
}

std::optional<Keyspace> KeyspaceOf(const TikvMethod& method, ByteView request) {
  const std::unique_ptr<Message> message = Parse(InProtocol(method).input_type(), request);
  const FieldDescriptor* field = message->GetDescriptor()->FindFieldByName("context");
  ORRERY_ASSERT(field != nullptr);
  const auto& context = static_cast<const kvrpcpb::Context&>(message->GetReflection()->GetMessage(*message, field));
  return context.api_version() == kvrpcpb::V2 ? std::optional(Keyspace{context.keyspace_id()}) : std::nullopt;
}

Bytes ToApiV2(const TikvMethod& method, Keyspace keyspace, ByteView request) {
  const std::unique_ptr<Message> message = Parse(InProtocol(method).input_type(), request);
  ToApiV2(*message, keyspace);
  return message->SerializeAsString();
}

Bytes FromApiV2(const TikvMethod& method, Keyspace keyspace, const Bytes& response) {
  const std::unique_ptr<Message> message = Parse(InProtocol(method).output_type(), response);
  FromApiV2(*message, keyspace);
  return message->SerializeAsString();
}

Bytes WithRowBorders(const TikvMethod& method, const Bytes& response) {
  const std::unique_ptr<Message> message = Parse(InProtocol(method).output_type(), response);
  const FieldDescriptor* field = message->GetDescriptor()->FindFieldByName("region_error");
  const google::protobuf::Reflection& fields = *message->GetReflection();
  if (field == nullptr || !fields.HasField(*message, field)) return response;
  auto& error = static_cast<errorpb::Error&>(*fields.MutableMessage(message.get(), field));
  if (!error.has_epoch_not_match()) return response;
  static const TikvKeys keys(TikvApi::kTransactional);
  for (metapb::Region& region : *error.mutable_epoch_not_match()->mutable_current_regions()) {
    region.set_start_key(std::move(keys.Row(region.start_key())).value());
    region.set_end_key(std::move(keys.End(region.end_key())).value());
  }
  CheckApart(error.epoch_not_match());
  // V1 hides where a region ends beyond the keyspace. Cached with a shortened range, it would keep a client that also
  // uses other keyspaces from learning the true one, which has the same epoch.
  auto& regions = *error.mutable_epoch_not_match()->mutable_current_regions();
  const auto open_ended = [](const metapb::Region& region) { return region.end_key() == keys.End("").value(); };
  regions.erase(std::remove_if(regions.begin(), regions.end(), open_ended), regions.end());
  return message->SerializeAsString();
}

Bytes ToBatchCoprocessor(const Bytes& request) {
  coprocessor::Request single;
  ORRERY_ASSERT(single.ParseFromString(request));
  tikvpb::BatchCoprocessorRequest batch;
  batch.set_tp(single.tp());
  batch.set_data(single.data());
  batch.set_start_ts(single.start_ts());
  for (auto range = single.ranges().rbegin(); range != single.ranges().rend(); ++range)
    *batch.add_regions()->add_ranges() = *range;
  return batch.SerializeAsString();
}

Bytes JoinBatchCoprocessor(const std::vector<Bytes>& messages) {
  coprocessor::Response whole;
  for (const Bytes& message : messages) {
    tikvpb::BatchCoprocessorResponse page;
    ORRERY_ASSERT(page.ParseFromString(message));
    whole.mutable_data()->append(page.data());  // Concatenated messages parse as one.
    if (page.other_error().empty()) continue;
    whole.clear_data();
    whole.set_other_error(page.other_error());
  }
  return whole.SerializeAsString();
}

Bytes JoinCoprocessorStream(const std::vector<Bytes>& messages) {
  tipb::SelectResponse whole;
  coprocessor::Response page;
  std::vector<coprocessor::KeyRange> covered;
  for (const Bytes& message : messages) {
    tipb::StreamResponse rows;
    ORRERY_ASSERT(page.ParseFromString(message) && rows.ParseFromString(page.data()));
    if (page.has_region_error() || page.has_locked() || !page.other_error().empty()) {
      ORRERY_ASSERT_THAT(&message == &messages.back(), "a stream continues after its error");
      whole.Clear();
      if (rows.has_error()) *whole.mutable_error() = rows.error();
      break;
    }
    for (const coprocessor::KeyRange& earlier : covered) {
      ORRERY_ASSERT_THAT(!RangesOverlap(earlier.start(), earlier.end(), page.range().start(), page.range().end()),
                         "two pages of a stream cover the same keys");
    }
    covered.push_back(page.range());
    ORRERY_ASSERT(whole.add_chunks()->ParseFromString(rows.data()));
  }
  page.clear_range();
  page.set_data(whole.SerializeAsString());
  return page.SerializeAsString();
}

}  // namespace orrery
