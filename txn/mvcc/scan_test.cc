#include "txn/mvcc/scan.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "api/keys/keys.h"
#include "runtime/base/random.h"
#include "storage/testing/model_engine.h"
#include "txn/decide/refusal.h"

// Scans and point reads against the plainest reading of the same records.

namespace orrery::txn {
namespace {

using Seen = std::vector<std::pair<Bytes, Bytes>>;  ///< Key and value; "!" for a lock.

/// Keys with random versions and locks.
struct RandomRegion {
  explicit RandomRegion(uint64_t seed) : random(seed) {
    for (uint64_t i = 0; i < 12; ++i) {
      const Bytes key = RowKey(KeyMode::kTransactional, Keyspace(), "k" + std::to_string(random.Below(100)));
      AddVersions(key);
      if (random.Chance(0.3)) AddLock(key);
    }
    REQUIRE(engine.Apply(batch).ok());
  }

  void AddVersions(const Bytes& key) {
    std::map<Timestamp, CommitRecord>& versions = rows[key];
    LastChange last;
    uint64_t count = random.Below(6);
    if (random.Chance(0.3)) count = 60;
    uint64_t at = versions.empty() ? 0 : versions.rbegin()->first.value();
    if (!versions.empty()) return;
    for (uint64_t i = 0; i < count; ++i) {
      const uint64_t start = at + 1 + random.Below(3);
      CommitRecord record{.kind = static_cast<CommitKind>(random.Below(4)), .start = Timestamp(start)};
      at = record.kind == CommitKind::kRollback ? start : start + 1 + random.Below(3);
      ++last.versions;
      if (record.kind == CommitKind::kLock && random.Chance(0.7)) record.last_change = last;
      if (record.kind == CommitKind::kPut) PutValue(key, start, record);
      if (record.changes()) last = LastChange{.commit = Timestamp(at), .versions = 0};
      if (last.commit == Timestamp()) last.versions = 0;
      versions[Timestamp(at)] = record;
      Put(PutCommit(key, Version{.commit = Timestamp(at), .record = record}));
    }
  }

  void PutValue(const Bytes& key, uint64_t start, CommitRecord& record) {
    const Bytes value = "v" + std::to_string(start);
    values[{key, start}] = value;
    if (random.Chance(0.5)) {
      record.value = value;
    } else {
      batch.Put(ColumnFamily::kData, VersionKey(key, Timestamp(start)), value);
    }
  }

  void AddLock(const Bytes& key) {
    LockRecord lock;
    lock.kind = static_cast<LockKind>(1 + random.Below(3));
    lock.primary = random.Chance(0.5) ? key : "other";
    lock.start = Timestamp(random.Below(200));
    lock.min_commit = Timestamp(random.Below(200));
    locks[key] = lock;
    Put(PutLock(key, lock));
  }

  void Put(const RowChange& row) { batch.Put(row.family, row.key, *row.value); }

  /// Looks at each record of each key.
  Seen Read(const ReadView& view) const {
    Seen seen;
    for (const auto& [key, versions] : rows) {
      const auto lock = locks.find(key);
      if (lock != locks.end() && Judge(lock->second, key, view) == LockSays::kBlocks) {
        seen.emplace_back(key, "!");
        continue;
      }
      const CommitRecord* newest = nullptr;
      for (const auto& [commit, record] : versions) {
        if (commit <= view.at && record.changes()) newest = &record;
      }
      if (newest == nullptr || newest->kind == CommitKind::kDelete) continue;
      seen.emplace_back(key, values.at({key, newest->start.value()}));
    }
    return seen;
  }

  Random random;
  WriteBatch batch;
  testing::ModelEngine engine;
  std::map<Bytes, std::map<Timestamp, CommitRecord>> rows;
  std::map<std::pair<Bytes, uint64_t>, Bytes> values;
  std::map<Bytes, LockRecord> locks;
};

Seen ScanAll(const RegionSnapshot& snapshot, const ReadView& view, bool reverse) {
  MvccScan scan(snapshot, view, {.begin = "", .end = "", .reverse = reverse});
  Seen seen;
  while (true) {
    const Result<std::optional<SeenRow>> row = scan.Next();
    REQUIRE(row.ok());
    if (!*row) return seen;
    seen.emplace_back((*row)->row_key, (*row)->lock ? "!" : (*row)->value);
  }
}

TEST_CASE("Scans: both directions and point reads see what is there, at any time") {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    RandomRegion region(seed);
    const RegionSnapshot snapshot(Region{.id = RegionId(1)}, LogIndex(), region.engine.TakeSnapshot());
    const uint64_t early = region.random.Below(30);
    const uint64_t late = region.random.Below(250);
    for (const uint64_t at : {uint64_t{0}, early, late, UINT64_MAX}) {
      CAPTURE(at);
      const ReadView view{.at = Timestamp(at), .minds_locks = region.random.Chance(0.7)};
      const Seen expected = region.Read(view);
      CHECK(ScanAll(snapshot, view, false) == expected);
      Seen backwards = ScanAll(snapshot, view, true);
      std::reverse(backwards.begin(), backwards.end());
      CHECK(backwards == expected);
      for (const auto& [key, value] : expected) {
        const Result<std::optional<SeenRow>> row = ReadRow(snapshot, view, key);
        REQUIRE(row.ok());
        REQUIRE(row->has_value());
        CHECK(((*row)->lock ? "!" : (*row)->value) == value);
      }
    }
  }
}

}  // namespace
}  // namespace orrery::txn
