#include "faults/cluster/region_tap.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <utility>

#include "api/kv_api.h"
#include "api/methods.h"
#include "api/proto/errorpb.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/rpc/rpc_frame.h"

namespace orrery::faults {
namespace {

/// A store keeps a reserve for whoever it has refused for 0.5 s (limits.requests_max), and a client backs off for up to
/// as long.
constexpr Duration kTurnWithin = seconds(1);
constexpr Duration kRetriesWithin = milliseconds(600);
/// Refusals that are further apart are those of different requests.
constexpr Duration kRefusalsApart = seconds(2);
constexpr Duration kEndlessAttempt = hours(1);

/// The placement driver's leader answers these from what its group has stored.
const RpcMethod kForDriversQuorum[] = {PdMethod::kTimestamps,       PdMethod::kIds,
                                       TxnDriverMethod::kWait,      PdAdminMethod::kGc,
                                       PdAdminMethod::kGcSafePoint, PdAdminMethod::kServiceSafePoint,
                                       PdAdminMethod::kKeyspaces,   PdAdminMethod::kKeyspaceLives,
                                       PdAdminMethod::kJudgeMoment, ClusterMethod::kSettings,
                                       AccessMethod::kRead};
/// A store answers these about itself.
const RpcMethod kForOneStore[] = {KvMethod::kIdentify,     KvMethod::kStatus,        TrafficMethod::kReport,
                                  ClusterMethod::kInspect, ClusterMethod::kLogLevel, ClusterMethod::kHistory,
                                  AccessMethod::kSync};
/// These count against limits.slow_reads_max, some only while they wait for the disk.
const RpcMethod kSlowReads[] = {StoreMethod::kRawGet,
                                StoreMethod::kRawBatchGet,
                                StoreMethod::kRawScan,
                                StoreMethod::kRawBatchScan,
                                StoreMethod::kRawDeleteRange,
                                StoreMethod::kRawGetKeyTtl,
                                StoreMethod::kRawCompareAndSwap,
                                StoreMethod::kRawChecksum};

bool IsForPlacementDriver(uint16_t method) {
  return method >= static_cast<uint16_t>(PdMethod::kRegister) && method < static_cast<uint16_t>(TrafficMethod::kReport);
}

/// Requires: it is a StoreMethod.
bool IsForRawData(uint16_t method) {
  return method < static_cast<uint16_t>(StoreMethod::kKvGet);
}

bool IsOfTikv(uint16_t method) {
  return method >= static_cast<uint16_t>(StoreMethod::kRawGet) && method < static_cast<uint16_t>(StoreMethod::kExport);
}

/// It is the response's first field or, from the coprocessor, its second. Empty if there is none.
errorpb::Error RegionErrorIn(uint16_t method, const RpcResponseFrame& response) {
  errorpb::Error error;
  if (response.code != 0 || !IsOfTikv(method)) return error;
  const uint32_t error_tag = method == static_cast<uint16_t>(StoreMethod::kCoprocessor) ? 0x12 : 0x0a;
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(response.payload.data()),
                                               static_cast<int>(response.payload.size()));
  uint32_t error_bytes = 0;
  if (input.ReadTag() != error_tag || !input.ReadVarint32(&error_bytes)) return error;
  input.PushLimit(static_cast<int>(error_bytes));
  if (!error.ParseFromCodedStream(&input)) error.Clear();
  return error;
}

template <class Message>
bool ParseInto(Message& message, ByteView bytes) {
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

/// Every StoreMethod's request begins with its context, and that with the region's id. Invalid if there is none.
RegionId RegionOf(const RpcRequestFrame& request) {
  constexpr uint32_t kFirstMessageTag = 0x0a;
  constexpr uint32_t kFirstNumberTag = 0x08;
  if (request.method.number() < static_cast<uint16_t>(StoreMethod::kRawGet)) return {};
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(request.payload.data()),
                                               static_cast<int>(request.payload.size()));
  uint32_t context_bytes = 0;
  uint64_t id = 0;
  const bool found = input.ReadTag() == kFirstMessageTag && input.ReadVarint32(&context_bytes) && context_bytes > 0 &&
                     input.ReadTag() == kFirstNumberTag && input.ReadVarint64(&id);
  return found ? RegionId(id) : RegionId();
}

/// An empty `end` is the end of all keys.
bool HoldsKeyBefore(const Region& region, const Bytes& end) {
  if (end.empty()) return region.end.empty();
  return region.begin < end && (region.end.empty() || end <= region.end);
}

}  // namespace

void RegionTap::Send(Endpoint to, Channel channel, Bytes message) {
  ++sent_;
  const Result<RpcRequestFrame> request = DecodeRpcRequest(message);
  if (!request.ok()) {
    last_unknown_ = sent_;
    return inner_.Send(to, channel, std::move(message));
  }
  const Instant now = now_();
  while (!attempts_.empty() && attempts_.begin()->second.expires < now) {
    heartbeats_.erase(attempts_.begin()->first);
    attempts_.erase(attempts_.begin());
  }
  const uint64_t sequence = request->id.sequence;
  const StoreId store(to.node.value());
  const RegionId region = RegionOf(*request);
  const Duration budget = request->budget.value_or(kEndlessAttempt);
  NoteUse(*request, store, region);
  if (region.valid()) attempt_timeout_ = budget;
  attempts_[sequence] = {.store = store,
                         .first_hop = store,
                         .region = region,
                         .method = request->method.number(),
                         .sent = now,
                         .expires = now + budget};
  if (request->method == RpcMethod(StoreMethod::kKvTxnHeartBeat)) {
    kvrpcpb::TxnHeartBeatRequest heartbeat;
    if (ParseInto(heartbeat, request->payload)) heartbeats_[sequence] = heartbeat.start_version();
  }
  inner_.Send(to, channel, std::move(message));
  if (first_hop_ == nullptr) return;
  if (const auto sent = attempts_.find(sequence); sent != attempts_.end()) {
    sent->second.first_hop = StoreId(first_hop_().value());
  }
}

void RegionTap::NoteUse(const RpcRequestFrame& request, StoreId store, RegionId region) {
  const uint16_t method = request.method.number();
  if (request.method == RpcMethod(KvMethod::kRegions)) {
    const Result<RegionsRequest> keys = Decode<RegionsRequest>(request.payload);
    (keys.ok() ? last_looked_up_[keys->end] : last_unknown_) = sent_;
    return;
  }
  if (!region.valid() || !IsForRawData(method)) last_not_raw_ = sent_;
  if (request.method == RpcMethod(StoreMethod::kChanges)) {
    last_feed_ = sent_;
  } else if (region.valid()) {
    last_named_[region] = sent_;
    if (!IsOfTikv(method)) last_for_members_ = sent_;
  } else if (std::ranges::count(kForOneStore, request.method) > 0) {
    last_asked_[store] = last_for_members_ = sent_;
  } else if (std::ranges::count(kForDriversQuorum, request.method) == 0) {
    (IsForPlacementDriver(method) ? last_for_members_ : last_unknown_) = sent_;
  }
}

void RegionTap::Listen(Channel channel, Receiver* receiver) {
  if (channel != Channel::kRpc) return inner_.Listen(channel, receiver);
  receiver_ = receiver;
  inner_.Listen(channel, receiver == nullptr ? nullptr : static_cast<Receiver*>(this));
}

void RegionTap::OnMessage(Endpoint from, Bytes message) {
  const Result<RpcResponseFrame> response = DecodeRpcResponse(message);
  if (const auto attempt = response.ok() ? attempts_.find(response->id.sequence) : attempts_.end();
      attempt != attempts_.end()) {
    const uint16_t method = attempt->second.method;
    const errorpb::Error error = RegionErrorIn(method, *response);
    NoteAdmission(attempt->second,
                  response->code == static_cast<uint8_t>(StatusCode::kBusy) || error.has_server_is_busy());
    if (error.undetermined_result().forgotten() && !IsForRawData(method)) ++forgotten_answers_;
    if (const auto heartbeat = heartbeats_.extract(attempt->first); !heartbeat.empty() && response->code == 0) {
      kvrpcpb::TxnHeartBeatResponse renewal;
      if (ParseInto(renewal, response->payload) && !renewal.has_region_error() && !renewal.has_error()) {
        constexpr uint64_t kTtlMaxMs = uint64_t{1} << 40;  // Generated requests ask for more than a Duration holds.
        Duration& longest = renewed_[heartbeat.mapped()];
        longest = std::max<Duration>(longest, milliseconds(std::min<uint64_t>(renewal.lock_ttl(), kTtlMaxMs)));
      }
    }
    attempts_.erase(attempt);
  }
  receiver_->OnMessage(from, std::move(message));
}

void RegionTap::NoteAdmission(const Attempt& attempt, bool is_busy) {
  const std::pair key(attempt.store, attempt.method);
  if (!is_busy) {
    refusals_.erase(key);
    return;
  }
  const Instant now = now_();
  Refusals& refusals = refusals_.try_emplace(key, Refusals{.first = now, .last = now}).first->second;
  if (now - std::exchange(refusals.last, now) > kRefusalsApart) refusals.first = now;
  turn_due_ = std::max(turn_due_, std::min(refusals.first + kTurnWithin, now + kRetriesWithin));
  if (std::ranges::count(kSlowReads, attempt.method, &RpcMethod::number) > 0) slow_read_due_ = now + kRetriesWithin;
}

void RegionTap::OnDisconnect(Endpoint peer) {
  ForgetAttemptsAt(peer);
  receiver_->OnDisconnect(peer);
}

void RegionTap::OnConnectFailed(Endpoint peer) {
  ForgetAttemptsAt(peer);
  receiver_->OnConnectFailed(peer);
}

/// Requests that went by gRPC outlive the native connection, so they are left to expire.
void RegionTap::ForgetAttemptsAt(Endpoint peer) {
  if (first_hop_ != nullptr) return;
  std::erase_if(attempts_, [&](const auto& attempt) { return NodeIdOf(attempt.second.store) == peer.node; });
  std::erase_if(heartbeats_, [&](const auto& heartbeat) { return !attempts_.contains(heartbeat.first); });
}

Duration RegionTap::RenewedTtl(uint64_t start_timestamp) const {
  const auto found = renewed_.find(start_timestamp);
  return found == renewed_.end() ? Duration(0) : found->second;
}

RegionTap::Use RegionTap::UseSince(uint64_t mark, const std::map<RegionId, Region>& regions) const {
  Use use;
  use.is_known = sent_ > mark && last_unknown_ <= mark;
  if (!use.is_known) return use;
  use.is_raw = last_not_raw_ <= mark;
  for (const auto& [region, at] : last_named_) {
    if (at > mark) use.regions.insert(region);
  }
  for (const auto& [store, at] : last_asked_) {
    if (at > mark) use.stores.insert(store);
  }
  for (const auto& [end, at] : last_looked_up_) {
    if (at <= mark) continue;
    for (const auto& [id, region] : regions) {
      if (HoldsKeyBefore(region, end)) use.regions.insert(id);
    }
  }
  // One request of a feed asks about any number of regions.
  if (last_feed_ > mark) {
    for (const auto& [id, region] : regions) use.regions.insert(id);
    use.reach = Reach::kIndirect;
  }
  if (last_for_members_ > mark) use.reach = Reach::kMembers;
  return use;
}

}  // namespace orrery::faults
