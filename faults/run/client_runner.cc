#include "faults/run/client_runner.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>

#include "faults/invariants/clock_watch.h"
#include "faults/invariants/outcome_watch.h"
#include "faults/invariants/trouble_log.h"
#include "faults/module/module_workload.h"
#include "faults/run/client_setup.h"
#include "faults/run/operation_text.h"
#include "faults/run/recording.h"
#include "faults/scenario/run_features.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task.h"
#include "runtime/runtime.h"
#include "sim/trace.h"
#include "workloads/access/access_workload.h"
#include "workloads/redis/redis_workload.h"

namespace orrery::faults {
namespace {

/// Longer than the first phase of most scenarios and the bound together, so that an operation which only its deadline
/// would end is reported.
constexpr Duration kPatientOperationTimeout = seconds(90);

/// The share of operations that may be cancelled, in a run that cancels any.
constexpr double kCancelledShare = 0.2;

/// A client that has been served often enough slows down, so that waiting for others costs little CPU time.
Duration RestAfter(uint32_t served) {
  constexpr uint32_t kDoublingsMax = 2;  // The next phase has to wait out the last rest.
  if (served < OperationBound::kServedMin) return Duration(0);
  return milliseconds(250 << std::min(served - OperationBound::kServedMin, kDoublingsMax));
}

/// A user's step may take long, fail or give up for reasons of its own, so it is not judged.
bool IsFromModule(const Workload& workload) {
  return dynamic_cast<const ModuleWorkload*>(&workload) != nullptr;
}

/// Redis' clients are not Orrery's code, and their models need to see the end of every command. Faults that reset
/// connections give the stores what a cancellation would.
bool MayBeCancelled(const Workload& workload) {
  return !IsFromModule(workload) && workload.name() != RedisWorkload::kName && workload.name() != AccessWorkload::kName;
}

/// Runs the operation in a fiber of its own, and cancels or kills that fiber after a drawn time. The times range from
/// a fraction of one round trip to a wait for a lock.
void RunAndCancel(Workload& workload, WorkloadClient& client, const Operation& operation, Random random) {
  constexpr uint64_t kShortestMicros = 250;
  constexpr uint64_t kDoublings = 10;
  const uint64_t least = kShortestMicros << random.Below(kDoublings);
  const Deadline moment = Deadline::After(client.runtime.clock.Now(), microseconds(least + random.Below(least)));
  Task task = client.runtime.domain.Spawn("operation", [&] { workload.Run(client, operation); });
  if (task.JoinUntil(moment)) return;
  ORRERY_PROBE(client.runtime.probes, "workload.operation_cancelled");
  if (random.Chance(0.5)) {
    task.Cancel();
    task.Join();
  }
  task.Reset();
  client.cannot_retry = true;
}

}  // namespace

ClientRunner::ClientRunner(const RunPlan& plan, const SimulationOptions& options, const ClientNames& names,
                           SimCluster& cluster, Random random)
    : plan_(plan),
      options_(options),
      cluster_(cluster),
      random_(random),
      bound_(cluster.invariants().Get<OperationBound>()),
      names_(names),
      observer_(cluster, plan.shape,
                std::bind_front(&TroubleLog::LongestCalm, &cluster.invariants().Get<TroubleLog>())),
      workloads_(MakeWorkloads(plan, cluster)) {}

WorkloadClient ClientRunner::ClientOf(ClientHost& node, uint32_t index, Random random) const {
  WorkloadClient client{node.runtime(), node.kv(), index, random};
  client.cluster_time = &cluster_.invariants().Get<ClockWatch>().cluster_time();
  client.observer = &observer_;
  client.rpc = &node.rpc();
  client.pd_gateway = node.pd_gateway();
  client.pd_v1_gateway = node.pd_v1_gateway();
  client.pd_v1_raw_gateway = node.pd_v1_raw_gateway();
  if (plan_.shape.placement) {
    client.pd = &node.pd();
    client.transactions = &node.transactions();
    client.awaits_collection = !plan_.safety_only;
    client.retention = plan_.shape.driver.versions_kept;
  }
  return client;
}

void ClientRunner::Start() {
  uint32_t first = 0;
  for (size_t i = 0; i < workloads_.size(); first += plan_.workloads[i].options.clients, ++i) {
    for (uint32_t client = 0; client < plan_.workloads[i].options.clients; ++client) {
      const uint32_t host = plan_.shape.clients_together ? first : first + client;
      if (workloads_[i]->name() == RedisWorkload::kName) redis_processes_.insert(SimCluster::ClientNode(host));
      cluster_.world().RunInNode(SimCluster::ClientNode(host), [&](Runtime& runtime) {
        ForgetUnlistedStores(plan_.shape, *workloads_[i], runtime.addresses);
        cluster_.Client(host).Spawn({"workload", HashCombine(i, client)}, [this, i, client, first](ClientHost& node) {
          RunClient(node, i, client, first + client);
        });
      });
    }
  }
  if (!redis_processes_.empty()) cluster_.invariants().Get<TroubleLog>().OnRedisClient();
}

void ClientRunner::Reconnect(const std::set<StoreId>& avoided) {
  sim::World& world = cluster_.world();
  std::set<size_t> positions;
  for (size_t position = 0; position < cluster_.stores().size(); ++position) {
    const StoreId store = cluster_.stores()[position];
    if (avoided.contains(store)) positions.insert(position);
    for (uint32_t i = 0; i < plan_.shape.clients; ++i) {
      const NodeId client = SimCluster::ClientNode(i);
      const bool leaves = avoided.contains(store) && redis_processes_.contains(client);
      if (!leaves && !world.AwaitsDeadProcess(client, NodeIdOf(store))) continue;
      world.ResetConnection(client, NodeIdOf(store));
      cluster_.invariants().OnFault({.kind = FaultKind::kResetConnections, .targets = {NodeIdOf(store)}});
    }
  }
  for (const std::unique_ptr<Workload>& workload : workloads_) {
    if (workload->name() == RedisWorkload::kName) static_cast<RedisWorkload&>(*workload).Avoid(positions);
  }
}

void ClientRunner::OnProgressOf(Workload& workload) {
  if (options_.stop_at.starts_with(std::string(workload.name()) + ":")) check_due_ = &workload;
}

void ClientRunner::RunClient(ClientHost& node, size_t workload_index, uint32_t index, uint32_t number) {
  const Workload& workload = *workloads_[workload_index];
  const bool ends_with_faults = IsFromModule(workload) || plan_.loses_majority;
  const bool is_patient = !ends_with_faults && HasFeature(cluster_.world().choices(), kPatientClients);
  WorkloadClient client = ClientOf(node, index, random_.Split("client").Split(index));
  OperationBound::Client& watched = bound_.Add({.name = names_.Of(number),
                                                .process = node.runtime().network.self().node,
                                                .needs_every_store = NeedsEveryStore(workload.name()),
                                                .state = &client,
                                                .has_left = IsFromModule(workload)});
  const auto feed = MakeOperationFeed(plan_, workload, workload_index, index, random_, cluster_.world().probes());
  Clock& clock = node.runtime().clock;
  const Instant began = clock.Now();
  while (!is_stopped_) {
    const OperationFeed::Pace pace{.outlasts_faults = !ends_with_faults,
                                   .have_faults_ended = have_faults_ended_,
                                   .repeats = watched.failures > 0,
                                   .rest = watched.failures > 0 ? Duration(0) : RestAfter(watched.served)};
    const std::optional<OperationEntry> entry = feed->Next(clock.Now() - began, pace);
    if (!entry) break;
    if (options_.recording != nullptr) options_.recording->Add(workload_index, *entry);
    if (began + entry->start > clock.Now()) node.runtime().scheduler.SleepUntil(began + entry->start);
    if (is_stopped_ || (have_faults_ended_ && ends_with_faults)) break;
    client.timeout_min = is_patient || bound_.IsJudged(watched) ? kPatientOperationTimeout : Duration(0);
    RunOperation(node, workload_index, client, watched, entry->operation);
  }
  watched.has_left = true;
}

void ClientRunner::RunOperation(ClientHost& node, size_t workload_index, WorkloadClient& client,
                                OperationBound::Client& watched, const Operation& operation) {
  Workload& workload = *workloads_[workload_index];
  sim::World& world = cluster_.world();
  OutcomeWatch& outcomes = cluster_.invariants().Get<OutcomeWatch>();
  const WorkloadStats before = client.stats;
  const Duration timeout = client.TimeoutOr(plan_.workloads[workload_index].options.operation_timeout);
  const UnknownLaw::Write write = outcomes.Begin(node, timeout);
  client.cannot_retry = false;
  client.steps = operation.ordinal;
  if (options_.trace != nullptr)
    options_.trace->Line(world.Now().count(), 0, watched.name, "begin", Describe(operation));
  ++under_way_;
  bound_.OnBegin(watched, operation);
  Random cancellation = client.random.Split("cancellation").Split(operation.ordinal);
  if (!have_faults_ended_ && MayBeCancelled(workload) && HasFeature(world.choices(), kCancelsOperations) &&
      cancellation.Chance(kCancelledShare)) {
    RunAndCancel(workload, client, operation, cancellation);
  } else {
    workload.Run(client, operation);
  }
  bound_.OnEnd(watched, HasFailed(before, client.stats) || options_.deny_successes);
  --under_way_;
  OnProgressOf(workload);
  if (!IsFromModule(workload)) outcomes.End(node, write, before, client);
  const WorkloadStats& stats = workload.stats();
  const std::string words = options_.trace == nullptr ? std::string() : Describe(operation, before, client.stats);
  world.RecordClient(watched.name, HashCombine(HashCombine(stats.acknowledged, stats.failed), stats.total()), words);
}

}  // namespace orrery::faults
