#include "raft/region/log/old_entries.h"

#include <doctest/doctest.h>

#include <memory>
#include <vector>

#include "storage/testing/model_engine.h"
#include "storage/testing/test_world.h"

namespace orrery::testing {
namespace {

TEST_CASE("OldEntries: a stretch is read once, serves small appends, and never serves an entry that was replaced") {
  NoDisk disk;
  NoRocks rocks;
  TestProbes probes;
  ModelEngine engine;
  TestWorld world(Random(1), disk, rocks, probes);
  world.Run([&] {
    const std::unique_ptr<LogStore> logs = LogStore::Open(world.runtime(), engine, {.cache_bytes_max = 0}).value();
    WriteBatch batch;
    GroupLog& log = logs->Create(batch, RegionId(1), LogIndex(0), Term(0));
    const auto append = [&](uint64_t first, uint64_t last, uint64_t term) {
      for (uint64_t index = first; index <= last; ++index) {
        const LogRecord record{.index = LogIndex(index), .term = Term(term), .payload = "payload"};
        log.Append(batch, {&record, 1});
      }
      REQUIRE(engine.Apply(batch).ok());
      batch.Clear();
    };
    OldEntries old;
    const auto wish = [](uint64_t begin, size_t bytes) {
      return OldEntries::Wish{LogIndex(begin), LogIndex(7), bytes};
    };
    const auto take = [&](uint64_t begin, size_t bytes) {
      std::vector<raft::Entry> entries;
      if (old.Take(log, wish(begin, bytes), entries)) CHECK(entries.front().index == LogIndex(begin));
      return entries.size();
    };
    append(1, 6, 1);
    CHECK_FALSE(old.Want(wish(2, 1)));
    CHECK_FALSE(old.Want(wish(2, 1)));
    const OldEntries::Wish asked = old.TakeWish().value();
    CHECK_FALSE(old.TakeWish().has_value());
    old.OnRead(asked.begin, OldEntries::Read(engine, log.region(), asked));
    CHECK(take(2, 1) == 1);
    old.Tick();
    CHECK(old.Want(wish(3, 1)));
    SUBCASE("the end of the log is replaced") {
      append(5, 6, 2);
      CHECK(take(3, 1000) == 2);
      CHECK(take(5, 1000) == 0);
    }
    SUBCASE("nobody takes the rest") {
      old.Tick();
    }
    CHECK_FALSE(old.Want(wish(5, 1)));
  });
}

}  // namespace
}  // namespace orrery::testing
