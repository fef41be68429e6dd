#include "faults/history/history_drill.h"

#include <fmt/core.h>

#include "client/backup/keyspace_map.h"
#include "faults/inject/maintenance_operator.h"
#include "faults/recovery/later_cluster.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "sim/machine_keys.h"
#include "workloads/admin/keyspace_deletions.h"

namespace orrery::faults {
namespace {

constexpr uint64_t kOperatorActions = 7;
/// The downtime exceeds both the largest clock skew and the interval of HistoryWitness::Glance, which is 1 s.
constexpr Duration kDowntime = milliseconds(1500);

}  // namespace

HistoryDrill::HistoryDrill(SimCluster& first, const ClusterShape& shape, Random random)
    : first_(first),
      world_(first.world()),
      shape_(shape),
      random_(random),
      feed_copies_{{scene_, kDefaultKeyspaceName}, {scene_, HistoryScene::kTenant}},
      services_node_(SimCluster::ClientNode(shape.clients + 1)) {}

void HistoryDrill::SpawnServices(const std::function<void(FiberName, std::function<void(ClientHost&)>)>& spawn) {
  const Random random = random_.Split("services").Split(stores_.size());
  spawn("archivist", [this, random](ClientHost& host) { archivist_.Run(host, random.Split("archivist")); });
  spawn("staying client", [this](ClientHost& host) { staying_client_.Run(host); });
  for (size_t i = 0; i < feed_copies_.size(); ++i) {
    spawn({"feed copy", i}, [this, random, i](ClientHost& host) { feed_copies_[i].Run(host, random.Split(i)); });
  }
}

void HistoryDrill::StartClients() {
  first_.RunOnOperator("application", [this](ClientHost& host) {
    FinalizeVersion(host, Deadline::Never()).IgnoreError();
    SpawnServices(std::bind_front(&ClientHost::Spawn, &host));
    application_.Run(host, random_.Split("first application"));
  });
}

void HistoryDrill::AddNodes() {
  // On machines of their own, whose clocks and disks no fault has touched.
  for (uint64_t i = 1; i <= shape_.replicas(); ++i) stores_.emplace_back(first_.stores().back().value() + i);
  const auto client = [this](Runtime& runtime) { return std::make_unique<ClientHost>(runtime, stores_, seconds(1)); };
  world_.AddNode(services_node_, client, {.name = "services", .has_engine = false});
}

void HistoryDrill::Spawn(NodeId node, FiberName name, std::function<void(ClientHost&)> body) {
  world_.RunInNode(node,
                   [&](Runtime&) { dynamic_cast<ClientHost&>(*world_.NodeOf(node)).Spawn(name, std::move(body)); });
}

std::optional<Failure> HistoryDrill::Run(Duration patience) {
  patience_ = patience;
  if (world_.FaultCount(sim::WorldFault::kClockStepForward) > 0) application_.StopJudgingRevisions();
  AddNodes();
  world_.Boot(services_node_);
  // The world does not have their machines yet.
  for (const StoreId store : stores_) world_.RuntimeOf(services_node_).addresses.Set(NodeIdOf(store), AddressOf(store));
  SpawnServices(std::bind_front(&HistoryDrill::Spawn, this, services_node_));
  bool goes_on = Pass(kDowntime) && Found(random_.Split("first").Chance(0.5));
  for (uint64_t action = 0; goes_on && action < kOperatorActions; ++action) {
    goes_on = Act(random_.Split("action").Split(action));
  }
  if (goes_on && CompareAtRest()) ORRERY_PROBE(world_.probes(), "faults.history.finished");
  return failure_;
}

bool HistoryDrill::Act(Random random) {
  if (!Pass(milliseconds(random.Between(300, 5000)))) return false;
  const uint64_t choice = random.Below(10);
  if (choice < 3) return Disturb(random);
  if (!StopCluster()) return false;
  if (choice == 3) return Found(random.Chance(0.5));
  if (copies_.empty() || choice < 6) {
    Copy& copy = copies_.emplace_back();
    for (const StoreId store : stores_) {
      const NodeId node = NodeIdOf(store);
      copy.push_back({world_.DiskOf(node).CrashClone(random.Split("copy")), world_.KeysOf(node).options()});
    }
    timelines_.back().BootAll();
  } else {
    ORRERY_PROBE(world_.probes(), "faults.history.put_back");
    StartCluster(&copies_[random.Below(copies_.size())]);
  }
  StartApplication();
  return true;
}

bool HistoryDrill::Found(bool restores) {
  ORRERY_PROBE(world_.probes(), "faults.history.founded");
  application_.OnFounded();
  StartCluster(nullptr);
  const Random random = random_.Split("restore").Split(world_.BootCount(application_node()));
  const auto found = [this, restores, random](ClientHost& host, Deadline deadline) -> Status {
    ORRERY_RETURN_IF_ERROR(FoundAgain(host, timelines_.back(), deadline));
    return restores ? archivist_.RestoreAny(host, random, deadline) : Status::Ok();
  };
  if (!Await(application_node(), "founding", found)) return false;
  StartApplication();
  return true;
}

bool HistoryDrill::StopCluster() {
  world_.Crash(application_node(), sim::CrashKind::kProcessKill);
  for (const StoreId store : stores_) world_.Crash(NodeIdOf(store), sim::CrashKind::kProcessKill);
  return Pass(kDowntime);
}

void HistoryDrill::StartCluster(const Copy* copy) {
  ClusterSite site = SiteOfRebuilding(first_, stores_);
  if (copy != nullptr) site.with_data = {stores_.begin(), stores_.end()};
  SimCluster& cluster =
      timelines_.emplace_back(world_, copy == nullptr ? LaterShape(shape_) : ContinuedShape(shape_), site, &Present());
  for (size_t i = 0; i < stores_.size(); ++i) {
    copy == nullptr ? cluster.WipeDisk(stores_[i]) : cluster.machines().PutBack(stores_[i], (*copy)[i]);
  }
  cluster.BootAll();
}

void HistoryDrill::StartApplication() {
  const Random random = random_.Split("application").Split(world_.BootCount(application_node()));
  Spawn(application_node(), "application", [this, random](ClientHost& host) { application_.Run(host, random); });
}

/// What changes no history, but makes it harder to tell.
bool HistoryDrill::Disturb(Random& random) {
  const NodeId store = NodeIdOf(stores_[random.Below(stores_.size())]);
  const Bytes border = TxnRow(fmt::format("{}{:02}", Lineage::kPrefix, random.Below(12)));
  Spawn(application_node(), "split", [border](ClientHost& host) {
    const Deadline deadline = host.DeadlineIn(HistoryScene::kPatience);
    if (const Result<uint64_t> id = host.pd().GetIds(1, deadline); id.ok()) {
      host.admin().Split(border, RegionId(*id), deadline).IgnoreError();  // It may be a border already.
    }
  });
  // Only ever one store. It may stay in maintenance while the directories are copied and put back.
  Spawn(application_node(), "maintenance", [this, on = random.Split("maintenance").Chance(0.5)](ClientHost& host) {
    if (AskForMaintenance(host, stores_.front(), on).ok() && on) {
      ORRERY_PROBE(host.runtime().probes, "faults.history.maintenance");
    }
  });
  if (!Pass(milliseconds(random.Between(0, 300)))) return false;
  if (random.Chance(0.5)) {
    world_.Restart(store, sim::CrashKind::kPowerLoss);
  } else {
    const NodeId paused = random.Chance(0.5) ? store : services_node_;
    world_.PauseFor(paused, milliseconds(random.Between(100, 8000)));
  }
  return true;
}

bool HistoryDrill::CompareAtRest() {
  if (!Pass(seconds(9))) return false;  // Every pause has ended then.
  world_.Restart(application_node(), sim::CrashKind::kProcessKill);
  // The services keep their process, with the regions that it has seen in other histories.
  world_.RunInNode(services_node_,
                   [this](Runtime&) { dynamic_cast<ClientHost&>(*world_.NodeOf(services_node_)).KillSpawned(); });
  if (!Pass(HistoryScene::kPatience)) return false;  // The writer's last requests have expired then.
  return Await(services_node_, "comparing", [this](ClientHost& host, Deadline deadline) -> Status {
    backup::Cluster cluster = BackupClusterOf(host, patience_);
    ORRERY_RETURN_IF_ERROR(AwaitKeyspaceDeletions(host.runtime(), host.pd(), deadline));
    ORRERY_RETURN_IF_ERROR(backup::FindOrCreateKeyspace(cluster, HistoryScene::kTenant).status());
    for (FeedCopy& copy : feed_copies_) {
      ORRERY_ASSIGN_OR_RETURN(const std::string difference, copy.CatchUpAndCompare(host, deadline));
      scene_.Check("copy", "a copy", difference);
    }
    return archivist_.CatchUpAndCompare(host, random_.Split("last moments"), deadline);
  });
}

bool HistoryDrill::Await(NodeId node, const char* phase, std::function<Status(ClientHost&, Deadline)> step) {
  awaited_.reset();
  Spawn(node, "operator",
        [this, step = std::move(step)](ClientHost& host) { awaited_ = step(host, host.DeadlineIn(patience_)); });
  if (!Pass(2 * patience_, [this] { return awaited_.has_value(); })) return false;
  const Status status = awaited_.value_or(Status(StatusCode::kTimeout, "the step does not end"));
  if (status.ok()) return true;
  failure_ = {.code = sim::ExitCode::kLiveness,
              .outcome = "recovery-no-progress",
              .symptom = phase,
              .words = status.ToString()};
  return false;
}

bool HistoryDrill::Pass(Duration span, const std::function<bool()>& done) {
  const LawReport& verdict = scene_.verdict;
  const auto is_broken = [&] { return verdict.verdict == LawReport::Verdict::kBroken; };
  failure_ = Present().RunChecked(span, [&] { return is_broken() || (done && done()); });
  if (!failure_ && is_broken()) failure_ = {sim::ExitCode::kSafety, verdict.law, verdict.kind, verdict.words};
  return !failure_;
}

}  // namespace orrery::faults
