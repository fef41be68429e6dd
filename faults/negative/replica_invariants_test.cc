// The invariants that watch replicas and disks fail when they are told of steps that no correct store takes.

#include <doctest/doctest.h>

#include <memory>

#include "api/kv_api.h"
#include "faults/invariants/durability_oracle.h"
#include "faults/invariants/oracles.h"
#include "sim/disk/sim_file.h"

namespace orrery::faults {
namespace {

/// An oracle that watches store 1 and the engine's log on its disk.
struct WatchedStore {
  WatchedStore() {
    REQUIRE(disk.MakeDirectory("db").ok());
    REQUIRE(disk.SyncDirectory(".").ok());
    log = disk.OpenFile("db/000004.log", OpenMode::kCreate).value();
    REQUIRE(disk.SyncDirectory("db").ok());
    WriteLog(true);
    oracle.WatchDisk(StoreId(1), disk);
  }

  void WriteLog(bool synced) const {
    REQUIRE(log->Append("record").ok());
    if (synced) REQUIRE(log->Sync().ok());
  }
  StoreObserver& Store(uint64_t id) { return *oracle.ObserverOf(StoreId(id)); }
  const std::string& violation() const { return oracle.verdict().law; }

  sim::SimDisk disk{{.random = Random(1)}};
  std::unique_ptr<sim::SimFile> log;
  uint64_t boot = 1;
  ClusterOracle oracle{[this](StoreId) { return RaftLaws::Moment{.life = boot}; }};
};

TEST_CASE_FIXTURE(WatchedStore, "Replica invariants: two peers lead in one term") {
  Store(1).OnLeader(kFirstRegion, PeerId(1), Term(6));
  Store(2).OnLeader(kFirstRegion, PeerId(2), Term(7));
  CHECK(violation().empty());
  Store(3).OnLeader(kFirstRegion, PeerId(3), Term(6));
  CHECK(violation() == "election-safety");
}

TEST_CASE_FIXTURE(WatchedStore, "Replica invariants: two replicas apply different entries at one index") {
  const LogIndex index(9);
  Store(1).OnApplied(kFirstRegion, PeerId(1), index, Term(6), 100);
  Store(2).OnApplied(kFirstRegion, PeerId(2), index, Term(6), 100);
  Store(2).OnSnapshotInstalled(kFirstRegion, PeerId(2), index, Term(6));
  CHECK(violation().empty());
  SUBCASE("another content") {
    Store(3).OnApplied(kFirstRegion, PeerId(3), index, Term(6), 101);
  }
  SUBCASE("another term") {
    Store(3).OnApplied(kFirstRegion, PeerId(3), index, Term(7), 100);
  }
  SUBCASE("a snapshot of another term") {
    Store(3).OnSnapshotInstalled(kFirstRegion, PeerId(3), index, Term(7));
  }
  CHECK(violation() == "state-machine-safety");
}

TEST_CASE_FIXTURE(WatchedStore, "Replica invariants: a replica runs on a damaged log") {
  oracle.ForbidToRun(StoreId(2), true);
  Store(1).OnView(kFirstRegion, {.id = PeerId(1)}, {});
  CHECK(violation().empty());
  Store(2).OnView(kFirstRegion, {.id = PeerId(2)}, {});
  CHECK(violation() == "damaged-replica-ran");
}

TEST_CASE_FIXTURE(WatchedStore, "Replica invariants: a replica reports an unsynced entry as durable") {
  raft::RaftView view{.id = PeerId(1)};
  Store(1).OnStarted(kFirstRegion, view);
  const auto append = [&](bool synced) {
    view.last_index = view.last_index.Next();
    Store(1).OnView(kFirstRegion, view, {});
    WriteLog(synced);
    view.persisted = view.last_index;
    Store(1).OnView(kFirstRegion, view, {});
    return violation();
  };
  CHECK(append(true).empty());
  CHECK(append(false) == "durable-on-disk");
}

TEST_CASE("Replica invariants: a merge takes effect before a member has synced its part") {
  const auto merge = [](bool synced, bool restarts = false) {
    const std::vector<RegionMember> members = {{.peer = PeerId(1), .life = {.store = StoreId(1)}}};
    const Region source{.id = RegionId(5), .epoch = {2, 1}, .end = "m", .members = members};
    const Region target{.id = RegionId(6), .epoch = {2, 1}, .begin = "m", .members = members};
    WatchedStore watched;
    StoreObserver& store = watched.Store(1);
    store.OnRegion(source, PeerId(1));
    store.OnRegion(target, PeerId(1));
    store.OnMerging(source.id, true);
    watched.WriteLog(synced);
    if (restarts) {
      ++watched.boot;
      watched.oracle.WatchDisk(StoreId(1), watched.disk);
      store.OnRegion(source, PeerId(1));
      store.OnMerging(source.id, true);
    }
    store.OnDestroyed(source.id, PeerId(1));
    store.OnRegion({.id = target.id, .epoch = {3, 1}, .members = members}, PeerId(1));
    return watched.violation();
  };
  CHECK(merge(true).empty());
  CHECK(merge(true, true).empty());
  CHECK(merge(false) == "merge-durable");
}

TEST_CASE_FIXTURE(WatchedStore, "Replica invariants: a committer acknowledges an unsynced batch") {
  std::string broken;
  DurabilityOracle durability([&](const std::string& name, const std::string&) { broken = name; });
  CommitObserver& committer = *durability.Watch(StoreId(1), disk);
  const auto commit = [&](uint64_t batch, bool synced) {
    WriteLog(synced);
    committer.OnWritten(batch);
    committer.OnPromised(batch);
    return broken;
  };
  CHECK(commit(1, true).empty());
  CHECK(commit(2, false) == "promise-not-durable");
}

}  // namespace
}  // namespace orrery::faults
