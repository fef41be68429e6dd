#include "faults/invariants/log_durability.h"
#include "sim/disk/sim_file.h"

#include <doctest/doctest.h>

namespace orrery::faults {
namespace {

TEST_CASE("LogDurability: an entry or a vote is durable only after a sync that came later") {
  sim::SimDisk disk({.random = Random(1)});
  REQUIRE(disk.MakeDirectory("db").ok());
  REQUIRE(disk.SyncDirectory(".").ok());
  auto log = *disk.OpenFile("db/000004.log", OpenMode::kCreate);
  REQUIRE(disk.SyncDirectory("db").ok());
  REQUIRE(log->Append("earlier").ok());
  REQUIRE(log->Sync().ok());

  LogDurability durability(disk);
  const RegionId region(7);
  raft::RaftView view;
  durability.OnStarted(region, view);
  for (const bool vote : {false, true}) {
    for (const bool synced : {false, true}) {
      CAPTURE(vote);
      CAPTURE(synced);
      if (vote) view.term_ready = view.term_ready.Next();
      if (!vote) view.last_index = view.last_index.Next();
      CHECK(durability.OnView(region, view).empty());
      REQUIRE(log->Append("record").ok());
      if (synced) REQUIRE(log->Sync().ok());
      view.persisted = view.last_index;
      view.persisted_ready = view.term_ready;
      CHECK(durability.OnView(region, view).empty() == synced);
    }
  }
}

}  // namespace
}  // namespace orrery::faults
