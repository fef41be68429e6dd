#include "server/redis/cluster/roster.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>
#include <tuple>

#include "api/methods.h"
#include "api/protocol/stall_watch.h"
#include "client/caller.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/network.h"
#include "runtime/runtime.h"
#include "runtime/wall_ms.h"
#include "server/redis/cluster/queries.h"
#include "server/redis/cluster/store_state.h"
#include "server/redis/cluster/store_status.h"

namespace orrery {
namespace {

constexpr Duration kProbePause = milliseconds(500);
/// Bounds the probes that one store sends in a large cluster.
constexpr Duration kProbePausePerStore = milliseconds(20);
constexpr Duration kProbeTimeout = milliseconds(1500);
/// Enough to learn that a connection is refused. Sentinel clients often wait only 100 ms.
constexpr Duration kSurveyTimeout = milliseconds(50);
constexpr Duration kQueryTimeout = milliseconds(500);
constexpr Duration kCutOffAfter = seconds(3);
constexpr size_t kAnswersMax = 1024;
/// Bounds the calls of AskAny where the other stores serve no Redis clients.
constexpr ptrdiff_t kDoubtfulStoresMax = 3;

/// Whether the store itself has answered, perhaps with an error.
bool IsStoresAnswer(const Status& outcome) {
  return outcome.ok() || outcome.code() == StatusCode::kCorruption || outcome.code() == StatusCode::kVersionMismatch;
}

}  // namespace

RedisRoster::RedisRoster(Runtime& runtime, NodeId self, RpcClient& rpc, RedisStoreState& shared,
                         std::function<bool(Deadline)> has_quorum, StallWatch* stalls, std::function<uint32_t()> rank)
    : runtime_(runtime),
      self_(self),
      rpc_(rpc),
      shared_(shared),
      has_quorum_(std::move(has_quorum)),
      stalls_(stalls),
      current_rank_(std::move(rank)),
      rank_(current_rank_ ? current_rank_() : 0),
      since_ms_(WallMs(runtime.clock)),
      connected_at_(runtime.clock.Now()),
      answers_(runtime.domain, "redis queries", kAnswersMax) {
  shared.roster = this;
  shared.cursors.replicate = [this](uint64_t cursor, const Bytes& position) {
    ReplicateRedisCursor(*this, cursor, position);
  };
  watcher_ = runtime.domain.Spawn("redis: roster", [this] { Watch(); });
}

bool RedisRoster::IsCutOff() const {
  return runtime_.clock.Now() - connected_at_ > kCutOffAfter;
}

/// Stores of 0.2.0 take it for a time, and so arrive at the same order.
uint64_t RedisRoster::Precedence() const {
  return (uint64_t{rank_} << RedisStore::kTimeBits) + since_ms_;
}

Bytes RedisRoster::EncodeStatus() const {
  return EncodeRedisStatus(shared_, !IsCutOff(), Precedence());
}

Status RedisRoster::RecordStatus(NodeId from, ByteView status) {
  ORRERY_ASSIGN_OR_RETURN(RedisStore store,
                          DecodeRedisStatus(status, from, runtime_.addresses.Find(from).value_or("")));
  Peer& peer = peers_[from];
  peer.store = std::move(store);
  peer.reachable = true;
  peer.silent = false;
  return Status::Ok();
}

void RedisRoster::RecordProbe(NodeId store, const RpcReply& reply) {
  if (reply.status.code() == StatusCode::kBusy) return;
  if (reply.ok() && RecordStatus(store, reply.payload).ok()) return;
  Peer& peer = peers_[store];
  peer.reachable = IsStoresAnswer(reply.status);
  if (peer.store) peer.store->up = false;
}

bool RedisRoster::IsSilent(NodeId store) const {
  const auto peer = peers_.find(store);
  return peer != peers_.end() && peer->second.silent;
}

/// A refused connection costs no time, and the store may be back at any moment: that is not silence.
void RedisRoster::RecordOutcome(NodeId store, const Status& outcome, Deadline deadline) {
  if (IsStoresAnswer(outcome)) {
    peers_[store].silent = false;
  } else if (deadline.PassedAt(runtime_.clock.Now())) {
    peers_[store].silent = true;
  }
}

void RedisRoster::Probe(NodeId store) {
  constexpr uint64_t kProbesPerReminder = 4;
  for (uint64_t probes = 0;; ++probes) {
    const Instant began = runtime_.clock.Now();
    const RpcReply reply =
        Caller(runtime_, rpc_)
            .CallOnce(store, {RedisMethod::kTell, EncodeStatus()}, Deadline::After(began, kProbeTimeout));
    RecordOutcome(store, reply.status, Deadline::After(began, kQueryTimeout));
    RecordProbe(store, reply);
    // It may have restarted, or missed a name.
    if (reply.ok() && probes % kProbesPerReminder == 0 && !shared_.service_names.empty()) {
      Caller(runtime_, rpc_)
          .Start(store, {RedisMethod::kTell, EncodeRedisServiceNames(shared_)},
                 Deadline::After(runtime_.clock.Now(), kQueryTimeout));
    }
    runtime_.scheduler.SleepFor(std::max(kProbePause, kProbePausePerStore * static_cast<int64_t>(peers_.size())));
  }
}

/// Every query begins with this, because a store serves clients as soon as it has joined.
void RedisRoster::AddNewStores() {
  for (const auto& [node, address] : runtime_.addresses.all()) {
    if (node == self_ || IsClientNode(node) || peers_[node].prober.running()) continue;
    peers_[node].prober = runtime_.domain.Spawn({"redis: probe", node.value()}, [this, store = node] { Probe(store); });
  }
}

void RedisRoster::Watch() {
  while (true) {
    AddNewStores();
    runtime_.scheduler.SleepFor(kProbePause);
    const auto reached = std::ranges::count_if(peers_, [](const auto& peer) { return peer.second.reachable; });
    const bool has_majority = 2 * (static_cast<size_t>(reached) + 1) > peers_.size() + 1;
    const bool has_contact = has_majority || has_quorum_(Deadline::After(runtime_.clock.Now(), kProbeTimeout));
    if (stalls_ != nullptr) has_contact ? stalls_->NoteContact() : stalls_->NoteCutOff();
    if (!has_contact) continue;
    if (IsCutOff()) since_ms_ = WallMs(runtime_.clock);  // Also after a pause of this process: clients have moved on.
    if (const uint32_t rank = current_rank_ ? current_rank_() : 0; std::exchange(rank_, rank) > rank) {
      since_ms_ = WallMs(runtime_.clock);
    }
    connected_at_ = runtime_.clock.Now();
    AnnouncePrimary();
    UpdateSlots();
  }
}

RedisStore RedisRoster::OwnStore() const {
  RedisStore own = RedisStore::At(self_.value(), shared_.address, runtime_.addresses.Find(self_).value_or(""));
  own.SetClusterAddress(shared_.cluster_address);
  own.up = !IsCutOff();
  own.precedence = Precedence();
  return own;
}

std::vector<RedisStore> RedisRoster::Stores() const {
  std::vector stores{OwnStore()};
  for (const auto& [node, peer] : peers_) {
    if (peer.store) stores.push_back(*peer.store);
  }
  std::ranges::sort(stores, {},
                    [](const RedisStore& store) { return std::tuple(!store.up, store.precedence, store.id); });
  // The shards of a machine share their address, and are one server to clients.
  std::vector<RedisStore> servers;
  for (RedisStore& store : stores) {
    const auto same =
        std::ranges::find_if(servers, [&store](const RedisStore& other) { return other.SharesAddress(store); });
    if (same == servers.end()) {
      servers.push_back(std::move(store));
      continue;
    }
    same->first_shard = std::min(same->first_shard, store.id);
    if (store.id == self_.value()) {
      same->id = store.id;
      same->up = store.up;
    }
  }
  return servers;
}

/// A store that is cut off keeps its slots.
void RedisRoster::UpdateSlots() {
  if (shared_.cluster_address.empty() || IsCutOff()) return;
  groups_ = AssignRedisSlots(Stores(), shared_.spreads_slots);
  for (const RedisSlotGroup& group : groups_) {
    if (std::ranges::count(group.stores, self_.value(), &RedisStore::id) > 0) shared_.slots = group.slots;
  }
}

const RedisStore* RedisRoster::RedirectionOf(uint32_t slot) const {
  if (shared_.slots.Has(slot)) return nullptr;
  const auto group = std::ranges::lower_bound(groups_, slot, {}, [](const auto& each) { return each.slots.last; });
  ORRERY_ASSERT(group != groups_.end());
  const RedisStore& primary = group->stores.front();
  return primary.slots.Has(slot) ? &primary : nullptr;
}

/// Applications that subscribe to "*" see nothing of it unless Sentinel is in use.
void RedisRoster::AnnouncePrimary() {
  const RedisStore primary = Stores().front();
  const std::optional<RedisStore> former = std::exchange(primary_, primary);
  if (!former || former->id == primary.id || former->SharesAddress(primary)) return;
  const Bytes channel = "+switch-master";
  if (shared_.service_names.empty() && !shared_.channels.names(RedisTopic::kChannel).contains(channel)) return;
  std::vector<Bytes> names(std::begin(kRedisServiceNames), std::end(kRedisServiceNames));
  for (const Bytes& name : shared_.service_names) {
    if (std::ranges::count(kRedisServiceNames, name) == 0) names.push_back(name);
  }
  for (const Bytes& name : names) {
    shared_.channels.Tell(
        {channel, fmt::format("{} {} {} {} {}", name, former->host, former->port, primary.host, primary.port)});
  }
}

std::vector<RedisStore> RedisRoster::Survey() {
  AddNewStores();
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kSurveyTimeout);
  std::vector<std::pair<NodeId, PendingCall>> calls;
  for (const auto& [node, peer] : peers_) {
    if (peer.silent) continue;
    calls.emplace_back(node, Caller(runtime_, rpc_).Start(node, {RedisMethod::kTell, EncodeStatus()}, deadline));
  }
  for (auto& [node, call] : calls) {
    const RpcReply reply = call.Get();
    if (reply.ok() || !deadline.PassedAt(runtime_.clock.Now())) RecordProbe(node, reply);
  }
  UpdateSlots();
  return Stores();
}

RedisRoster::Replies RedisRoster::AskAll(ByteView query, RedisReach reach) {
  AddNewStores();
  const RedisStore own = OwnStore();
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kQueryTimeout);
  std::vector<std::pair<NodeId, PendingCall>> calls;
  for (const auto& [node, peer] : peers_) {
    if (reach == RedisReach::kNode && !(peer.store && peer.store->SharesAddress(own))) continue;
    if (!peer.silent)
      calls.emplace_back(node, Caller(runtime_, rpc_).Start(node, {RedisMethod::kTell, query}, deadline));
  }
  Replies replies;
  for (auto& [node, call] : calls) {
    RpcReply reply = call.Get();
    RecordOutcome(node, reply.status, deadline);
    if (reply.ok()) replies.emplace_back(node, std::move(reply.payload));
  }
  return replies;
}

Result<Bytes> RedisRoster::Ask(NodeId store, ByteView query) {
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kQueryTimeout);
  Result<Bytes> reply = Caller(runtime_, rpc_).CallOnce(store, {RedisMethod::kTell, query}, deadline).ToResult();
  RecordOutcome(store, reply.status(), deadline);
  return reply;
}

/// A store that is not known to be up may be so all the same, because the last probe is up to a pause old. The first
/// probes of a new store are refused until the placement driver has admitted it.
void RedisRoster::AskAny(ByteView query) {
  AddNewStores();
  std::vector<NodeId> doubtful;
  for (const auto& [node, peer] : peers_) {
    if (peer.silent) continue;
    if (!peer.store || !peer.store->up) {
      doubtful.push_back(node);
    } else if (Ask(node, query).ok()) {
      return;
    }
  }
  for (const NodeId node : doubtful | std::views::take(kDoubtfulStoresMax)) {
    if (Ask(node, query).ok()) return;
  }
}

void RedisRoster::Receive(NodeId from, Bytes query, Responder responder) {
  if (static_cast<RedisQuery>(query.front()) == RedisQuery::kStatus) {
    const Status recorded = RecordStatus(from, query);
    return recorded.ok() ? responder.Complete(EncodeStatus()) : responder.Complete(recorded);
  }
  if (answers_.full()) return responder.Complete(Status(StatusCode::kBusy, "too many queries are being answered"));
  answers_.Spawn("query", [this, asked = std::move(query), to = std::move(responder)]() mutable {
    Result<Bytes> answer = AnswerRedisQuery(shared_, asked);
    answer.ok() ? to.Complete(std::move(answer).value()) : to.Complete(answer.status());
  });
}

}  // namespace orrery
