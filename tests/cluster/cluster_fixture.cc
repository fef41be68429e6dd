#include "tests/cluster/cluster_fixture.h"

#include <map>
#include <set>

#include "client/pd_client.h"
#include "client/upgrade_client.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/clock_watch.h"
#include "faults/invariants/store_inspection.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {
namespace {

/// A quick tick and a small engine.
StoreOptions StoryStoreOptions() {
  StoreOptions options;
  options.region.tick = milliseconds(20);
  options.engine.block_cache_bytes = 1 << 20;
  options.engine.write_buffer_bytes = 1 << 20;
  options.engine.wal_bytes_max = 4 << 20;
  options.engine.file_bytes = 1 << 20;
  options.engine.level_base_bytes = 4 << 20;
  return options;
}

faults::ClusterShape ShapeOf(const Cluster::Options& options) {
  ORRERY_ASSERT(options.founders <= options.stores);
  ClientOptions client{.attempt_timeout_max = options.attempt_timeout_max};
  for (uint64_t id = 1; id <= options.stores; ++id) client.stores.emplace_back(id);
  const auto configure = [options](StoreConfig& config) {
    options.tune(config.options);
    config.placement.replicas = options.replicas;  // Unlike a scenario's, they may be more than the founders.
    config.placement.split_bytes = options.split_bytes;
    if (options.status_pages) config.status_address = "0.0.0.0:80";
    options.configure(config);
  };
  return {.stores = static_cast<uint32_t>(options.founders),
          .spares = static_cast<uint32_t>(options.stores - options.founders),
          .clients = options.clients,
          .placement = options.placement,
          .tikv_clients = options.tikv_doors,
          .driver = {.replicas = options.replicas, .versions_kept = options.versions_kept},
          .options = StoryStoreOptions(),
          .restarts_stores = false,
          .client_options = client,
          .configure = configure};
}

sim::WorldOptions WorldOf(const Cluster::Options& options) {
  sim::WorldOptions world;
  world.choices.seed = options.seed;
  world.choices.calm.fill(options.calm);
  return world;
}

Deadline In(sim::World& world, Duration span) {
  return Deadline::After(world.RuntimeOf(faults::kOperatorNode).clock.Now(), span);
}

}  // namespace

std::vector<std::string> Cluster::Watch::violations() const {
  const LawReport& report = oracle_.verdict();
  if (report.verdict == LawReport::Verdict::kHolds) return {};
  return {report.law + ": " + report.words};
}

uint64_t Cluster::Watch::snapshots() const {
  return oracle_.installs();
}

size_t Cluster::Watch::Entries(RegionId region) const {
  return oracle_.EntriesOf(region);
}

uint64_t Cluster::Watch::hashes() const {
  return oracle_.hashes();
}

PeerId Cluster::Watch::leader() const {
  return oracle_.LeadingPeerOf(kFirstRegion);
}

Cluster::Cluster(const Options& options) : Cluster(ShapeOf(options), WorldOf(options)) {}

Cluster::Cluster(const faults::ClusterShape& shape, const sim::WorldOptions& world)
    : world_(std::make_unique<sim::World>(world)) {
  simulated_ = std::make_unique<faults::SimCluster>(*world_, shape);
}

Cluster::~Cluster() {
  simulated_->AfterEvent();
  const std::vector<std::string> violations = watch().violations();
  ORRERY_ASSERT_THAT(violations.empty() != expects_violation_,
                     violations.empty() ? "no invariant was broken" : violations[0]);
  ORRERY_ASSERT_THAT(simulated_->unexplained_exit().empty(), simulated_->unexplained_exit());
  // The nodes refer to the invariants, and those to the world.
  for (const NodeId node : world_->nodes()) world_->Crash(node, sim::CrashKind::kProcessKill);
  simulated_.reset();
}

void Cluster::StepWallClock(NodeId node, Duration step) {
  world_->StepWallClock(node, step);
  simulated_->invariants().OnFault({.kind = faults::FaultKind::kWallStep, .targets = {node}, .amount = step.count()});
}

void Cluster::ExpectTimeAhead(Duration lead) {
  const Duration time = Duration(world_->wall_epoch().nanos) + world_->Now() + lead;
  simulated_->invariants().Get<faults::ClockWatch>().OnTimeSet(static_cast<uint64_t>(time / milliseconds(1)));
}

void Cluster::ExpectExit(StoreId store, StatusCode code) {
  simulated_->ExpectExit(store, code);
}

void Cluster::ExpectForgedRequests() {
  simulated_->invariants().Get<faults::StoreInspection>().tracer().ExemptAllKeys();
}

Cluster::Watch Cluster::watch() const {
  return Watch(simulated_->oracle());
}

Member Cluster::AsMember(StoreId store) const {
  return faults::SimCluster::AsMember(store);
}

bool Cluster::Run(const Story& story, Duration limit) {
  return RunAll({story}, limit);
}

bool Cluster::RunAll(const std::vector<Story>& stories, Duration limit) {
  std::vector<Part> parts;
  parts.reserve(stories.size());
  for (const Story& story : stories) {
    parts.push_back({faults::kOperatorNode, [&story](faults::ClientHost& host) { story(host.kv(), host.admin()); }});
  }
  return RunParts(parts, limit);
}

void Cluster::Begin(const std::vector<Story>& stories) {
  const bool begun = world_->RunInNode(faults::kOperatorNode, [&](Runtime&) {
    for (const Story& story : stories) {
      HostOf(faults::kOperatorNode).Spawn({"story", ++parts_begun_}, [story](faults::ClientHost& host) {
        story(host.kv(), host.admin());
      });
    }
  });
  ORRERY_ASSERT(begun);
}

bool Cluster::RunOnClients(const std::vector<Body>& bodies, Duration limit) {
  ORRERY_ASSERT(bodies.size() <= simulated_->shape().clients);
  std::vector<Part> parts;
  for (uint32_t i = 0; i < bodies.size(); ++i) {
    if (bodies[i]) parts.push_back({faults::ClientNodeOf(i), bodies[i]});
  }
  return RunParts(parts, limit);
}

faults::ClientHost& Cluster::HostOf(NodeId process) {
  return *static_cast<faults::ClientHost*>(world_->NodeOf(process));
}

bool Cluster::RunParts(const std::vector<Part>& parts, Duration limit) {
  size_t running = parts.size();
  std::set<NodeId> processes;
  for (const Part& part : parts) processes.insert(part.process);
  for (const NodeId process : processes) {
    // One turn for all parts of a process, so that they begin at the same instant.
    world_->RunInNode(process, [&](Runtime&) {
      for (const Part& part : parts) {
        if (part.process != process) continue;
        HostOf(process).Spawn({"story", ++parts_begun_}, [&part, &running](faults::ClientHost& host) {
          part.body(host);
          --running;
        });
      }
    });
  }
  const auto ended = [&] {
    simulated_->AfterEvent();
    return running == 0;
  };
  if (world_->RunUntil(ended, limit) == sim::RunOutcome::kConditionMet) return true;
  for (const NodeId process : processes) world_->RunInNode(process, [&](Runtime&) { HostOf(process).KillSpawned(); });
  return false;
}

Instant Cluster::Now() {
  return world_->RuntimeOf(faults::kOperatorNode).clock.Now();
}

Status Cluster::Initialise() {
  Status status(StatusCode::kTimeout, "the story did not end");
  Run([&](KvClient&, AdminClient& admin) { status = Initialise(admin); });
  return status;
}

Status Cluster::Initialise(AdminClient& admin) {
  return simulated_->Found(admin, In(*world_, seconds(30)));
}

Status Cluster::Finalize() {
  Status status(StatusCode::kTimeout, "the story did not end");
  Run([&](KvClient&, AdminClient& admin) {
    Runtime& runtime = world_->RuntimeOf(faults::kOperatorNode);
    PdClient pd(runtime, admin.rpc(), {StoreId(1)});
    status = UpgradeClient(runtime, admin, &pd).Finalize(In(*world_, seconds(30)));
  });
  return status;
}

Status Cluster::Put(const Bytes& key, const Bytes& value) {
  Status status(StatusCode::kTimeout, "the story did not end");
  Run([&](KvClient& kv, AdminClient&) { status = kv.Put(key, value, In(*world_, seconds(20))); });
  return status;
}

std::string Cluster::Page(StoreId store, const std::string& path) {
  std::string page;
  Run([&](KvClient&, AdminClient&) {
    const Deadline deadline = In(*world_, seconds(5));
    StreamTransport& streams = world_->RuntimeOf(faults::kOperatorNode).streams;
    const auto stream = streams.Connect(world_->NameOf(NodeIdOf(store)) + ":80", deadline);
    if (!stream.ok()) return;
    (*stream)->WriteAll("GET " + path + " HTTP/1.1\r\nConnection: close\r\n\r\n", deadline).IgnoreError();
    char piece[4096];
    for (size_t got = 1; got > 0; page.append(piece, got)) got = (*stream)->Read(piece, deadline).value_or(0);
  });
  return page;
}

PdOverview Cluster::Overview() {
  PdOverview overview;
  Run([&](KvClient&, AdminClient& admin) {
    const std::vector<StoreId> members(simulated_->members().begin(), simulated_->members().end());
    PdClient pd(world_->RuntimeOf(faults::kOperatorNode), admin.rpc(), members);
    overview = pd.Overview(In(*world_, seconds(10))).value_or(PdOverview());
  });
  return overview;
}

void Cluster::PutMany(uint64_t from, uint64_t to) {
  Run(
      [&](KvClient& kv, AdminClient&) {
        for (uint64_t i = from; i < to; ++i) {
          kv.Put("key" + std::to_string(i), "value" + std::to_string(i), In(*world_, seconds(20))).IgnoreError();
        }
      },
      seconds(600));
}

std::string Cluster::Get(const Bytes& key) {
  std::string text = "<no end>";
  Run([&](KvClient& kv, AdminClient&) {
    const Result<std::optional<Bytes>> value = kv.Get(key, In(*world_, seconds(20)));
    if (!value.ok()) {
      text = "<" + std::string(StatusCodeName(value.code())) + ">";
    } else {
      text = value.value().value_or("<none>");
    }
  });
  return text;
}

Status Cluster::Change(std::vector<StoreId> add, std::vector<StoreId> remove) {
  Status status(StatusCode::kTimeout, "the story did not end");
  std::vector<Member> members;
  for (const StoreId store : add) members.push_back(AsMember(store));
  Run([&](KvClient&, AdminClient& admin) { status = admin.ChangeMembers(members, remove, In(*world_, seconds(50))); });
  return status;
}

Result<ChecksumResponse> Cluster::Checksum(StoreId store, RegionId region) {
  Result<ChecksumResponse> result = Status(StatusCode::kTimeout, "the story did not end");
  Run([&](KvClient&, AdminClient& admin) { result = admin.ChecksumOf(store, region, In(*world_, seconds(2))); });
  return result;
}

Result<StatusResponse> Cluster::StatusOf(StoreId store) {
  Result<StatusResponse> result = Status(StatusCode::kTimeout, "the story did not end");
  Run([&](KvClient&, AdminClient& admin) { result = admin.GetStatus(store, In(*world_, seconds(2))); });
  return result;
}

StoreId Cluster::AwaitLeader() {
  for (int i = 0; i < 200; ++i) {
    for (const StoreId store : simulated_->stores()) {
      if (!world_->IsUp(NodeIdOf(store))) continue;
      const Result<StatusResponse> status = StatusOf(store);
      if (status.ok() && status.value().role == PeerRole::kLeader) return store;
    }
    world_->RunFor(milliseconds(50));
  }
  return StoreId();
}

bool Cluster::AwaitEqual(const std::vector<StoreId>& stores, RegionId region) {
  for (int i = 0; i < 200; ++i) {
    std::set<std::pair<LogIndex, uint64_t>> seen;
    bool all = true;
    for (const StoreId store : stores) {
      const Result<ChecksumResponse> checksum = Checksum(store, region);
      all &= checksum.ok();
      if (checksum.ok()) seen.insert({checksum.value().applied, checksum.value().checksum});
    }
    if (all && seen.size() == 1) return true;
    world_->RunFor(milliseconds(100));
  }
  return false;
}

void Cluster::Crash(StoreId store, sim::CrashKind kind) {
  world_->Crash(NodeIdOf(store), kind);
  simulated_->invariants().OnFault({.kind = faults::FaultKind::kKill, .targets = {NodeIdOf(store)}});
}

void Cluster::Boot(StoreId store) {
  world_->Boot(NodeIdOf(store));
}

void Cluster::WipeDisk(StoreId store) {
  simulated_->WipeDisk(store);
}

void Cluster::StartAsExisting(StoreId store) {
  simulated_->StartAsExisting(store);
}

uint64_t Cluster::ProbeCount(const std::string& name) const {
  const std::map<std::string, uint64_t> hits = world_->ProbeHits();
  const auto found = hits.find(name);
  return found == hits.end() ? 0 : found->second;
}

}  // namespace orrery
