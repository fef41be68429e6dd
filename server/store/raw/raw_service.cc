#include "server/store/raw/raw_service.h"

#include <array>

#include "api/cluster_version.h"
#include "api/limits.h"
#include "api/protocol/rpc_door.h"
#include "raft/kv/data_machine.h"
#include "raft/kv/raw_value.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"
#include "server/store/raw/await_done.h"
#include "server/store/raw/raw_answers.h"

// Writes and point reads. Whatever runs in fibers stands in raw_ranges.cc.

namespace orrery {
namespace {

/// A hundred years.
constexpr uint64_t kTtlMaxS = 100ull * 366 * 24 * 3600;
constexpr std::array<uint64_t, 0> kNoTtls{};

WriteId NameOf(const kvrpcpb::Context& context) {
  const kvrpcpb::WriteName& name = context.write_name();
  return WriteId{.session = {.opened_ms = name.opened_ms(), .random = name.random()},
                 .number = name.number(),
                 .lowest_unanswered = name.lowest_unanswered()};
}

/// A copy with room for what is stored behind it.
Bytes Value(const std::string& value) {
  Bytes copy;
  copy.reserve(value.size() + 9);
  copy.append(value);
  return copy;
}

Status TimeUnknown() {
  return Status(StatusCode::kUnavailable, "this store has not received the cluster time yet");
}

/// Makes the client's values those that are stored. One that lives for a second is there for a second at least.
Status SetExpiry(const RegionWrites& writes, uint64_t ttl_s, RowChange& row) {
  uint64_t expires_s = 0;
  if (ttl_s != 0) {
    if (ttl_s > kTtlMaxS) {
      return Status(StatusCode::kInvalidArgument, "ttl is " + std::to_string(ttl_s) + " seconds, at most " +
                                                      std::to_string(kTtlMaxS) + " are allowed");
    }
    if (writes.now_ms() == 0) return TimeUnknown();
    expires_s = (writes.now_ms() + 999) / 1000 + ttl_s;
  }
  if (row.value) AppendRawSuffix(expires_s, *row.value);
  return Status::Ok();
}

template <class Ttls>
Status SetExpiries(const RegionWrites& writes, const Ttls& ttls, std::vector<RowChange>& rows) {
  const auto count = static_cast<size_t>(ttls.size());
  for (size_t i = 0; i < rows.size(); ++i) {
    const uint64_t ttl_s = count == 0 ? 0 : *(ttls.begin() + static_cast<ptrdiff_t>(count == 1 ? 0 : i));
    ORRERY_RETURN_IF_ERROR(SetExpiry(writes, ttl_s, rows[i]));
  }
  return Status::Ok();
}

Result<Bytes> RowIn(const Result<RawKeys>& keys, ByteView key) {
  return keys.ok() ? keys->Row(key) : keys.status();
}

Result<std::vector<RowChange>> PutOf(const kvrpcpb::RawPutRequest& request, const Result<RawKeys>& keys) {
  ORRERY_RETURN_IF_ERROR(keys.status());
  ORRERY_RETURN_IF_ERROR(ValidateValue(request.value()));
  ORRERY_ASSIGN_OR_RETURN(Bytes row, keys->Row(request.key()));
  std::vector<RowChange> rows;
  rows.push_back(RowChange{.key = std::move(row), .value = Value(request.value())});
  return rows;
}

Result<std::vector<RowChange>> PutsOf(const kvrpcpb::RawBatchPutRequest& request, const Result<RawKeys>& keys) {
  ORRERY_RETURN_IF_ERROR(keys.status());
  if (request.ttls_size() > 1 && request.ttls_size() != request.pairs_size()) {
    return Status(StatusCode::kInvalidArgument, "batch has " + std::to_string(request.pairs_size()) + " pairs and " +
                                                    std::to_string(request.ttls_size()) + " ttls");
  }
  BatchLimit limit;
  std::vector<RowChange> rows;
  rows.reserve(static_cast<size_t>(request.pairs_size()));
  for (const kvrpcpb::KvPair& pair : request.pairs()) {
    YieldAfterWork(WorkOfBytes(pair.value().size()));
    ORRERY_ASSIGN_OR_RETURN(Bytes row, keys->Row(pair.key()));
    ORRERY_RETURN_IF_ERROR(limit.Add(keys->Bare(pair.key()), pair.value()));
    rows.push_back(RowChange{.key = std::move(row), .value = Value(pair.value())});
  }
  return rows;
}

Result<std::vector<RowChange>> DeletesOf(const kvrpcpb::RawBatchDeleteRequest& request, const Result<RawKeys>& keys) {
  ORRERY_RETURN_IF_ERROR(keys.status());
  BatchLimit limit;
  std::vector<RowChange> rows;
  rows.reserve(static_cast<size_t>(request.keys_size()));
  for (const std::string& key : request.keys()) {
    YieldAfterWork();
    ORRERY_ASSIGN_OR_RETURN(Bytes row, keys->Row(key));
    ORRERY_RETURN_IF_ERROR(limit.Add(keys->Bare(key), ByteView()));
    rows.push_back(RowChange{.key = std::move(row), .value = std::nullopt});
  }
  return rows;
}

Result<std::vector<RowChange>> RawMutationsOf(const kvrpcpb::PrewriteRequest& request) {
  const RawKeys keys(request.context());
  BatchLimit limit;
  std::vector<RowChange> rows;
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    YieldAfterWork(WorkOfBytes(mutation.value().size()));
    if (mutation.op() != kvrpcpb::Put && mutation.op() != kvrpcpb::Del) {
      return Status(StatusCode::kInvalidArgument, "a raw mutation must be a put or a delete");
    }
    ORRERY_ASSIGN_OR_RETURN(Bytes row, keys.Row(mutation.key()));
    ORRERY_RETURN_IF_ERROR(limit.Add(keys.Bare(mutation.key()), mutation.value()));
    rows.push_back(RowChange{.key = std::move(row), .value = std::nullopt});
    if (mutation.op() == kvrpcpb::Put) rows.back().value = Value(mutation.value());
  }
  return rows;
}

Result<RowSwap> SwapOf(const kvrpcpb::RawCASRequest& request, const Result<RawKeys>& keys) {
  ORRERY_RETURN_IF_ERROR(keys.status());
  ORRERY_RETURN_IF_ERROR(ValidateValue(request.value()));
  ORRERY_RETURN_IF_ERROR(ValidateValue(request.previous_value()));
  ORRERY_ASSIGN_OR_RETURN(Bytes row, keys->Row(request.key()));
  RowSwap swap{.row_key = std::move(row), .expected = std::nullopt, .desired = std::nullopt};
  if (!request.previous_not_exist()) swap.expected = request.previous_value();
  if (!request.delete_()) swap.desired = Value(request.value());
  return swap;
}

kvrpcpb::RawCASResponse SwapResponse(const WriteOutcome& outcome, const std::optional<Bytes>& expected) {
  kvrpcpb::RawCASResponse response;
  response.set_succeed(outcome.effect == WriteOutcome::Effect::kTookEffect);
  response.set_previous_forgotten(outcome.effect == WriteOutcome::Effect::kComparisonFailedBefore);
  const std::optional<Bytes>& previous = response.succeed() ? expected : outcome.present;
  response.set_previous_not_exist(!previous);
  if (previous) response.set_previous_value(*previous);
  return response;
}

}  // namespace

RawService::RawService(const RawReader::Parts& parts) : parts_(parts), reader_(parts) {}

void RawService::RegisterAt(RpcServer& server) {
  const auto serve = [&](StoreMethod method, auto call) { ServeOverRpc(server, method, *this, call, observer()); };
  serve(StoreMethod::kRawGet, &RawService::RawGet);
  serve(StoreMethod::kRawBatchGet, &RawService::RawBatchGet);
  serve(StoreMethod::kRawPut, &RawService::RawPut);
  serve(StoreMethod::kRawBatchPut, &RawService::RawBatchPut);
  serve(StoreMethod::kRawDelete, &RawService::RawDelete);
  serve(StoreMethod::kRawBatchDelete, &RawService::RawBatchDelete);
  serve(StoreMethod::kRawScan, &RawService::RawScan);
  serve(StoreMethod::kRawBatchScan, &RawService::RawBatchScan);
  serve(StoreMethod::kRawDeleteRange, &RawService::RawDeleteRange);
  serve(StoreMethod::kRawGetKeyTtl, &RawService::RawGetKeyTtl);
  serve(StoreMethod::kRawCompareAndSwap, &RawService::RawCompareAndSwap);
  serve(StoreMethod::kRawChecksum, &RawService::RawChecksum);
  serve(StoreMethod::kRawMutate, &RawService::RawMutate);
}

void RawService::RawGet(const CallContext& call, const kvrpcpb::RawGetRequest& request,
                        Reply<kvrpcpb::RawGetResponse> reply) {
  using Response = kvrpcpb::RawGetResponse;
  const Origin origin(request.context());
  Result<Bytes> row = RowIn(KeysOf(request), request.key());
  if (!row.ok()) return reply(Refusal<Response>(origin, row.status(), ByteView()));
  reader_.Get(
      request.context(), *std::move(row), call.deadline,
      [this, origin, reply = std::move(reply)](const Result<std::optional<RawValue>>& value, ByteView row_key) mutable {
        if (!value.ok()) return reply(Refusal<Response>(origin, value.status(), row_key));
        Response response;
        response.set_not_found(!*value);
        if (*value) response.set_value((*value)->value.data(), (*value)->value.size());
        reply(response);
      });
}

void RawService::RawGetKeyTtl(const CallContext& call, const kvrpcpb::RawGetKeyTTLRequest& request,
                              Reply<kvrpcpb::RawGetKeyTTLResponse> reply) {
  using Response = kvrpcpb::RawGetKeyTTLResponse;
  const Origin origin(request.context());
  Result<Bytes> row = RowIn(KeysOf(request), request.key());
  if (!row.ok()) return reply(Refusal<Response>(origin, row.status(), ByteView()));
  reader_.Get(
      request.context(), *std::move(row), call.deadline,
      [this, origin, reply = std::move(reply)](const Result<std::optional<RawValue>>& value, ByteView row_key) mutable {
        if (!value.ok()) return reply(Refusal<Response>(origin, value.status(), row_key));
        Response response;
        response.set_not_found(!*value);
        const uint64_t expires_s = *value ? (*value)->expires_s : 0;
        if (expires_s != 0 && parts_.time.ms() == 0) return reply(Refusal<Response>(origin, TimeUnknown(), row_key));
        // It is present, so a second is left at least, whatever this store knows of the time.
        // Rounded as the expiry is: nobody is told of more than was asked for.
        const uint64_t now_s = (parts_.time.ms() + 999) / 1000;
        if (expires_s != 0) response.set_ttl(expires_s > now_s ? expires_s - now_s : 1);
        reply(response);
      });
}

Result<RegionWrites*> RawService::Writes(const kvrpcpb::Context& context) {
  ORRERY_RETURN_IF_ERROR(FindAddressed(parts_.store, context).status());
  return parts_.raw.Find(RegionId(context.region_id()));
}

Status RawService::AdmitWrite(const kvrpcpb::Context& context, const std::vector<RowChange>& rows, Bytes& about) {
  const RegionId region(context.region_id());
  if (rows.size() == 1) return parts_.traffic.Admit(region, Access::kWrite, about);
  std::vector<ByteView> row_keys;
  for (const RowChange& row : rows) row_keys.push_back(row.key);
  return parts_.traffic.Admit(region, Access::kWrite, row_keys, about);
}

Result<RawService::Admitted> RawService::AdmitBytes(const kvrpcpb::Context& context, size_t bytes, bool adds_data) {
  const Peer& peer = *parts_.store.Find(RegionId(context.region_id()));
  Status space =
      parts_.controls.space.CheckWrite(peer, adds_data && context.disk_full_opt() == kvrpcpb::NotAllowedOnFull);
  const bool closes_number = space.code() == StatusCode::kNoSpace && NameOf(context).named();
  if (!space.ok() && !closes_number) return space;
  // A leader of release 00001bd would take the logged refusal of a put for its success.
  if (closes_number && !Has(parts_.gate.prepared_version(), Feature::kLoggedRefusals)) {
    return Status(StatusCode::kBusy, std::string(space.message()));
  }
  ORRERY_ASSIGN_OR_RETURN(Admission::Ticket ticket,
                          parts_.controls.admission.Admit(peer.region_id(), space.ok() ? bytes : 0));
  return Admitted{.ticket = std::move(ticket), .began = parts_.runtime.clock.Now(), .refusal = std::move(space)};
}

Status RawService::Conclude(const Admitted& write, RegionId region, uint64_t cut_at_version,
                            const Result<WriteOutcome>& outcome) {
  ORRERY_RETURN_IF_ERROR(outcome.status());
  const Peer* peer = parts_.store.Find(region);
  ORRERY_ASSERT(peer != nullptr);
  const Duration took = parts_.runtime.clock.Now() - write.began;
  if (parts_.controls.slow_log.IsSlow(took)) {
    const Duration queued = std::min(took, peer->proposal_queued_for());
    parts_.controls.slow_log.Write(
        "raw write in region " + ToString(region), took,
        fmt::format("queue {} ms, raft {} ms", queued / milliseconds(1), (took - queued) / milliseconds(1)));
  }
  if (outcome->repeated && peer->machine_as<DataMachine>().merged_at_version() > cut_at_version) {
    ORRERY_PROBE(parts_.runtime.probes, "server.raw.piece_in_doubt");
    return Status(StatusCode::kNotFound, "another part of the batch may have used this sequence number before a merge");
  }
  if (outcome->effect != WriteOutcome::Effect::kComparisonFailedBefore) return Status::Ok();
  return write.refusal.ok() ? Status(StatusCode::kNoSpace, "the disks were nearly full when this write first arrived")
                            : write.refusal;
}

template <class Response, class Ttls>
void RawService::Write(const CallContext& call, const kvrpcpb::Context& context, Result<std::vector<RowChange>> rows,
                       const Ttls& ttls, Reply<Response> reply) {
  const Origin origin(context);
  if (!rows.ok()) return reply(Refusal<Response>(origin, rows.status(), ByteView()));
  if (rows->empty()) return reply(Response());
  Bytes first_row = rows->front().key;
  Result<RegionWrites*> writes = Writes(context);
  Status ready = writes.ok() ? SetExpiries(**writes, ttls, *rows) : writes.status();
  if (ready.ok()) ready = AdmitWrite(context, *rows, first_row);
  if (ready.ok() && rows->size() > 1) {
    YieldAfterWork(rows->size());
    writes = Writes(context);
    ready = writes.status();
  }
  if (!ready.ok()) return reply(Refusal<Response>(origin, ready, first_row));
  size_t bytes = 0;
  for (const RowChange& row : *rows) bytes += row.key.size() + (row.value ? row.value->size() : 0);
  const bool adds_data = std::ranges::any_of(*rows, [](const RowChange& row) { return row.value.has_value(); });
  Result<Admitted> admitted = AdmitBytes(context, bytes, adds_data);
  if (!admitted.ok()) return reply(Refusal<Response>(origin, admitted.status(), first_row));
  constexpr bool kIsBatch = std::is_same_v<Response, kvrpcpb::RawBatchPutResponse> ||
                            std::is_same_v<Response, kvrpcpb::RawBatchDeleteResponse>;
  const bool is_refused = !admitted->refusal.ok();
  auto done = [this, origin, first_row = std::move(first_row), write = *std::move(admitted),
               cut_at = kIsBatch ? context.write_name().cut_at_version() : UINT64_MAX,
               reply = std::move(reply)](const Result<WriteOutcome>& outcome) mutable {
    const Status status = Conclude(write, origin.region, cut_at, outcome);
    reply(status.ok() ? Response() : Refusal<Response>(origin, status, first_row));
  };
  if (is_refused) return writes.value()->Refuse(NameOf(context), rows->front().key, call.deadline, std::move(done));
  writes.value()->Write(NameOf(context), *std::move(rows), call.deadline, std::move(done));
}

void RawService::RawPut(const CallContext& call, const kvrpcpb::RawPutRequest& request,
                        Reply<kvrpcpb::RawPutResponse> reply) {
  Write(call, request.context(), PutOf(request, KeysOf(request)), std::array{request.ttl()}, std::move(reply));
}

void RawService::RawBatchPut(const CallContext& call, const kvrpcpb::RawBatchPutRequest& request,
                             Reply<kvrpcpb::RawBatchPutResponse> reply) {
  Write(call, request.context(), PutsOf(request, KeysOf(request)), request.ttls(), std::move(reply));
}

void RawService::RawDelete(const CallContext& call, const kvrpcpb::RawDeleteRequest& request,
                           Reply<kvrpcpb::RawDeleteResponse> reply) {
  const auto rows = [&]() -> Result<std::vector<RowChange>> {
    ORRERY_ASSIGN_OR_RETURN(Bytes row, RowIn(KeysOf(request), request.key()));
    return std::vector<RowChange>{RowChange{.key = std::move(row), .value = std::nullopt}};
  };
  Write(call, request.context(), rows(), kNoTtls, std::move(reply));
}

void RawService::RawBatchDelete(const CallContext& call, const kvrpcpb::RawBatchDeleteRequest& request,
                                Reply<kvrpcpb::RawBatchDeleteResponse> reply) {
  Write(call, request.context(), DeletesOf(request, KeysOf(request)), kNoTtls, std::move(reply));
}

void RawService::RawMutate(const CallContext& call, const kvrpcpb::PrewriteRequest& request,
                           Reply<kvrpcpb::RawBatchPutResponse> reply) {
  Write(call, request.context(), RawMutationsOf(request), kNoTtls, std::move(reply));
}

void RawService::RawCompareAndSwap(const CallContext& call, const kvrpcpb::RawCASRequest& request,
                                   Reply<kvrpcpb::RawCASResponse> reply) {
  using Response = kvrpcpb::RawCASResponse;
  const Origin origin(request.context());
  Result<RowSwap> swap = SwapOf(request, KeysOf(request));
  if (!swap.ok()) return reply(Refusal<Response>(origin, swap.status(), ByteView()));
  Bytes row_key = swap->row_key;
  const Result<RegionWrites*> writes = Writes(request.context());
  Status ready = writes.status();
  if (ready.ok() && swap->desired) {
    RowChange row{.key = {}, .value = std::move(swap->desired)};
    ready = SetExpiry(**writes, request.ttl(), row);
    swap->desired = std::move(row.value);
  }
  if (ready.ok()) ready = parts_.traffic.Admit(origin.region, Access::kWrite, row_key);
  if (!ready.ok()) return reply(Refusal<Response>(origin, ready, row_key));
  const size_t bytes = row_key.size() + request.value().size() + request.previous_value().size();
  Result<Admitted> admitted = AdmitBytes(request.context(), bytes, swap->desired.has_value());
  if (!admitted.ok()) return reply(Refusal<Response>(origin, admitted.status(), row_key));
  const bool is_refused = !admitted->refusal.ok();
  auto done = [this, origin, row_key = std::move(row_key), expected = swap->expected, write = *std::move(admitted),
               reply = std::move(reply)](const Result<WriteOutcome>& outcome) mutable {
    const Status status = Conclude(write, origin.region, UINT64_MAX, outcome);
    // A repeat cannot tell a refusal from a failed comparison: its client asks again under a new number.
    if (status.ok() || (outcome.ok() && outcome->repeated)) return reply(SwapResponse(*outcome, expected));
    reply(Refusal<Response>(origin, status, row_key));
  };
  if (is_refused)
    return writes.value()->Refuse(NameOf(request.context()), swap->row_key, call.deadline, std::move(done));
  writes.value()->CompareAndSwap(NameOf(request.context()), *std::move(swap), call.deadline, std::move(done));
}

Result<bool> RawService::AwaitWrite(const CallContext& call, const kvrpcpb::Context& context,
                                    std::vector<RowChange> rows) {
  ORRERY_ASSIGN_OR_RETURN(RegionWrites * writes, Writes(context));
  size_t bytes = 0;
  for (const RowChange& row : rows) bytes += row.key.size();
  ORRERY_ASSIGN_OR_RETURN([[maybe_unused]] const Admitted admitted, AdmitBytes(context, bytes, false));
  const ScopedStage stage("raft");
  const auto write = [&](WriteDone done) {
    writes->Write(NameOf(context), std::move(rows), call.deadline, std::move(done));
  };
  Result<bool> repeated = AwaitDone(write, call.deadline);
  if (repeated.code() != StatusCode::kTimeout && repeated.code() != StatusCode::kCancelled) return repeated;
  return Status(StatusCode::kUnknownOutcome, "the write did not complete in time");
}

}  // namespace orrery
