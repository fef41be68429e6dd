#include "faults/trace/cluster_tracer.h"

#include <fmt/core.h>

#include <map>
#include <set>

#include "api/keys/keys.h"
#include "api/protocol/request_observer.h"
#include "client/request_text.h"
#include "faults/invariants/late_request_invariant.h"
#include "faults/state/serving_layers.h"
#include "faults/trace/answer_promises.h"
#include "faults/trace/key_text.h"
#include "faults/trace/region_tracer.h"
#include "faults/trace/row_tracer.h"
#include "faults/trace/snapshot_read.h"
#include "raft/core/raft.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/node/store_data.h"
#include "sim/heap_account.h"
#include "sim/inside_node.h"
#include "sim/trace.h"
#include "sim/world.h"
#include "workloads/requests/region_channel.h"

namespace orrery::faults {

/// What the tracers of all stores share.
class ClusterTracer::State {
 public:
  class StoreTracer;

  State(sim::World& traced, ViolationSink sink) : world(traced), fail(std::move(sink)) {}

  bool has_trace() const { return world.trace() != nullptr; }
  void Line(std::string_view kind, const std::string& text) const {
    if (!has_trace()) return;
    const sim::OutsideNode harness;
    const NodeId node = NodeIdOf(speaker);
    world.trace()->Line(world.Now().count(), 0, fmt::format("{}/boot{}", world.NameOf(node), world.BootCount(node)),
                        kind, text);
  }

  /// The cluster's time as the store knows it; 0 if it does not serve.
  uint64_t KnownMs(StoreId store) const {
    const std::optional<NodeLayers> layers = ServingLayers(world, NodeIdOf(store));
    return layers ? layers->data.time().ms() : 0;
  }
  uint64_t LatestKnownMs() const {
    uint64_t latest = 0;
    for (const auto& [store, tracer] : stores) latest = std::max(latest, KnownMs(store));
    return latest;
  }

  sim::World& world;
  ViolationSink fail;
  StoreId speaker;  ///< The store that the next lines are about.
  uint64_t calls = 0;
  TraceWriter write = [this](std::string_view kind, const std::string& text) { Line(kind, text); };
  ViolationSink report = [this](std::string invariant, const std::string& words, std::string kind) {
    Line("anomaly", words);
    fail(std::move(invariant), fmt::format("at store {}, {}", speaker.value(), words), std::move(kind));
  };
  RegionTracer regions{write};
  VersionAudit audit{report};
  AnswerAudit answers{report, audit};
  PromiseLedger ledger{report, audit};
  RequestAudit requests{report, audit, [this] { return LatestKnownMs(); }};
  RowTracer rows{has_trace() ? write : nullptr, report, audit, answers, ledger, &requests};
  std::map<StoreId, std::unique_ptr<StoreObserver>> stores;
  std::map<StoreId, LateRequestInvariant> pauses;
  std::set<uint64_t> looked_up;  ///< The start timestamps of transactions.
};

class ClusterTracer::State::StoreTracer final : public StoreObserver, public RequestObserver {
 public:
  StoreTracer(State& state, StoreId store, StoreObserver& inner) : state_(state), store_(store), inner_(inner) {}

  RequestObserver* requests() override { return this; }
  OnReply OnRequest(std::string_view method, const google::protobuf::Message& request) override {
    if (const auto range = DeletedRangeOf(request)) state_.audit.Exempt(range->first, range->second);
    if (const std::string late = state_.pauses.at(store_).OnRequest(state_.world.Now(), method); !late.empty()) {
      Mine().report("late-request", late, "");
    }
    if (const auto* const lookup = dynamic_cast<const kvrpcpb::CheckTxnStatusRequest*>(&request);
        lookup != nullptr && lookup->context().request_source() != kGeneratedRequestSource) {
      const sim::HeapAccount::Scope not_the_stores(0);
      state_.looked_up.insert(lookup->lock_ts());
    }
    OnReply judge = AuditOfReply(method, request);
    if (!state_.has_trace()) return judge;
    std::string text = fmt::format("call {} {}{}", ++state_.calls, method, FieldsText(request, TracedValue));
    Mine().Line("request", text);
    return [this, judge = std::move(judge), text = std::move(text)](const google::protobuf::Message& response) {
      Mine().Line("reply", text + " -> " + ResponseText(response, TracedValue));
      judge(response);
    };
  }
  void OnCommand(RegionId region, LogIndex index, Term term, size_t place, ByteView command,
                 StatusCode outcome) override {
    if (const Region* const newest = state_.regions.Find(region); newest != nullptr && region != kPdRegion) {
      const sim::HeapAccount::Scope not_the_stores(0);
      Mine().rows.OnCommand(*newest, {.index = index, .term = term}, place, command, outcome);
    }
    inner_.OnCommand(region, index, term, place, command, outcome);
  }
  void OnRegion(const Region& region, PeerId peer) override {
    Mine().regions.OnRegion(region);
    RegionEpoch& known = epochs_[region.id];
    if (std::exchange(known, region.epoch) != region.epoch) {
      Replica(region.id, fmt::format("peer {} has {}", peer.value(), RegionShapeText(region)));
    }
    inner_.OnRegion(region, peer);
  }
  void OnLeader(RegionId region, PeerId peer, Term term) override {
    Mine().Line("leader", fmt::format("region {} term {} peer {}", region.value(), term.value(), peer.value()));
    state_.ledger.OnLeader(store_, region, term);
    inner_.OnLeader(region, peer, term);
  }
  void OnStarted(RegionId region, const raft::RaftView& view) override {
    Replica(region, fmt::format("peer {} starts in term {} with vote {}, log {} to {}, commit {}, applied {}",
                                view.id.value(), view.term.value(), view.vote.value(), view.first_index.value(),
                                view.last_index.value(), view.commit.value(), view.applied.value()));
    inner_.OnStarted(region, view);
  }
  void OnMerging(RegionId region, bool merging) override {
    if (std::exchange(merging_[region], merging) != merging)
      Replica(region, merging ? "enters a merge" : "leaves the merge");
    inner_.OnMerging(region, merging);
  }
  void OnDestroyed(RegionId region, PeerId peer) override {
    Replica(region, fmt::format("peer {} is destroyed", peer.value()));
    inner_.OnDestroyed(region, peer);
  }
  void OnSnapshotSending(RegionId region, StoreId to) override {
    Mine().Line("snapshot", fmt::format("region {} is being sent to node{}{}", region.value(), to.value(),
                                        merging_[region] ? ", in a merge" : ""));
    inner_.OnSnapshotSending(region, to);
  }
  void OnSnapshotInstalled(RegionId region, PeerId peer, LogIndex index, Term term) override {
    Mine().Line("snapshot",
                fmt::format("region {} is installed at index {} term {}", region.value(), index.value(), term.value()));
    inner_.OnSnapshotInstalled(region, peer, index, term);
  }

  void OnApplied(RegionId region, PeerId peer, LogIndex index, Term term, uint64_t entry_hash) override {
    inner_.OnApplied(region, peer, index, term, entry_hash);
  }
  void OnSnapshotDelivered(RegionId region, uint64_t chunk_bytes, uint64_t sent_bytes) override {
    inner_.OnSnapshotDelivered(region, chunk_bytes, sent_bytes);
  }
  void OnView(RegionId region, const raft::RaftView& view, const raft::ConfState& conf) override {
    inner_.OnView(region, view, conf);
  }
  void OnLease(RegionId region, PeerId peer, Term term, Instant until) override {
    inner_.OnLease(region, peer, term, until);
  }
  void OnReadAsked(RegionId region, PeerId peer, uint64_t context) override {
    inner_.OnReadAsked(region, peer, context);
  }
  void OnReadServed(RegionId region, PeerId peer, uint64_t context, LogIndex applied) override {
    inner_.OnReadServed(region, peer, context, applied);
  }
  void OnLeaseRead(RegionId region, PeerId peer, Term term, LogIndex applied) override {
    inner_.OnLeaseRead(region, peer, term, applied);
  }
  ReadArrival OnReadCame(RegionId region) override { return inner_.OnReadCame(region); }
  void OnReadAnswered(RegionId region, ReadArrival came, LogIndex applied) override {
    inner_.OnReadAnswered(region, came, applied);
  }
  void OnStateHash(RegionId region, PeerId peer, LogIndex index, const StateHash& state) override {
    inner_.OnStateHash(region, peer, index, state);
  }

 private:
  OnReply AuditOfReply(std::string_view method, const google::protobuf::Message& request) {
    const sim::HeapAccount::Scope not_the_stores(0);
    state_.requests.OnRequest(method, request, state_.KnownMs(store_));
    AnswerJudge promises = JudgeOfAnswerTo(request, {store_, state_.answers, state_.ledger});
    AnswerJudge data = IsSnapshotRead(request) ? JudgeOfRows(method, request) : nullptr;
    if (!promises && !data) return [](const google::protobuf::Message&) {};
    return [this, promises = std::move(promises), data = std::move(data)](const google::protobuf::Message& response) {
      const sim::HeapAccount::Scope still_not_the_stores(0);
      ORRERY_PROBE(Mine().world.probes(), "faults.promise.answer");
      if (data) data(response);
      if (promises) promises(response);
    };
  }
  AnswerJudge JudgeOfRows(std::string_view method, const google::protobuf::Message& request) {
    const std::shared_ptr<google::protobuf::Message> copy(request.New());
    copy->CopyFrom(request);
    const AnswerAudit::Arrival arrival = state_.answers.Now();
    return [this, copy, arrival, name = std::string(method)](const google::protobuf::Message& response) {
      if (const auto read = SnapshotReadOf(name, *copy, response, state_.regions)) {
        state_.audit.OnRead(*read);
        state_.answers.OnRead(arrival, *read);
      }
      for (VersionAudit::Changes& changes : ChangesOf(*copy, response)) {
        state_.answers.OnChanges(arrival, changes);
        state_.ledger.OnReadAnswered({store_}, changes.to);
        state_.audit.OnChanges(std::move(changes));
      }
    };
  }
  State& Mine() {
    state_.speaker = store_;
    return state_;
  }
  void Replica(RegionId region, const std::string& text) {
    Mine().Line("replica", fmt::format("region {}: {}", region.value(), text));
  }

  State& state_;
  StoreId store_;
  StoreObserver& inner_;
  std::map<RegionId, RegionEpoch> epochs_;
  std::map<RegionId, bool> merging_;
};

ClusterTracer::ClusterTracer(sim::World& world, ViolationSink report)
    : state_(std::make_unique<State>(world, std::move(report))) {
  // Generated requests exempt their keys by a range deletion, which most grants of the access workload do not allow.
  const Bytes tenants = Bytes(VersionAudit::kUncoordinatedPrefix) + "tenant";
  state_->audit.Exempt(RowKey(KeyMode::kTransactional, Keyspace(), tenants),
                       RowKey(KeyMode::kTransactional, Keyspace(), tenants + '\xff'));
}
ClusterTracer::~ClusterTracer() = default;

void ClusterTracer::ExemptAllKeys() {
  state_->audit.Exempt("", "");
}

bool ClusterTracer::WasLookedUp(uint64_t start_timestamp) const {
  return state_->looked_up.contains(start_timestamp);
}

PromiseLedger& ClusterTracer::ledger() {
  return state_->ledger;
}

void ClusterTracer::Look() {
  sim::World& world = state_->world;
  for (auto& [store, invariant] : state_->pauses) {
    const bool is_paused = world.IsPaused(NodeIdOf(store));
    // The simulator runs a turn at once, but the store's clock shows it running until the turn's cost has passed.
    const bool is_working = is_paused && (world.RuntimeOf(NodeIdOf(store)).scheduler.HasReady() ||
                                          world.LoopBusyUntil(NodeIdOf(store)) > world.Now());
    invariant.Look(world.Now(), is_paused, is_working);
  }
}

StoreObserver* ClusterTracer::Around(StoreId store, StoreObserver* inner, Duration election_timeout) {
  state_->ledger.OnBoot(store);
  state_->pauses.insert_or_assign(store, LateRequestInvariant(election_timeout));
  std::unique_ptr<StoreObserver>& tracer = state_->stores[store];
  if (tracer == nullptr) tracer = std::make_unique<State::StoreTracer>(*state_, store, *inner);
  return tracer.get();
}

}  // namespace orrery::faults
