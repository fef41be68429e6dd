#include "cli/kv/load.h"

#include <doctest/doctest.h>

#include <set>
#include <vector>

namespace orrery::cli {
namespace {

/// Two regions that meet at "c". Each request takes a second.
struct TwoRegions final : Clock {
  Instant Now() override { return now; }
  Instant FreshNow() override { return now; }
  WallTime WallNow() override { return {}; }

  Status Put(std::span<const Record> records) {
    now = now + seconds(1);
    if (unknown_outcomes-- > 0) return Status(StatusCode::kUnknownOutcome, "no answer");
    if (records.front().key < "c" && records.back().key >= "c") return Status(StatusCode::kInvalidArgument, "regions");
    for (const Record& record : records) {
      if (record.key == refused_key) return Status(StatusCode::kInvalidArgument, "too large");
    }
    for (const Record& record : records) written.insert(record.key);
    return Status::Ok();
  }

  Status Load() {
    const std::vector<Record> records = {{"a", "1"}, {"b", "2"}, {"c", "3"}, {"d", "4"}, {"e", "5"}};
    return PutInParts([this](std::span<const Record> part, Deadline) { return Put(part); }, records,
                      [this] { return Deadline::After(now, seconds(10)); }, *this);
  }

  Instant now = Instant::FromNanos(0);
  int unknown_outcomes = 0;
  Bytes refused_key;
  std::set<Bytes> written;
};

TEST_CASE("kv load: a batch is parted by regions, also after unknown outcomes") {
  for (const int unknown_outcomes : {0, 1, 5}) {
    TwoRegions cluster;
    cluster.unknown_outcomes = unknown_outcomes;
    CHECK(cluster.Load().ok());
    CHECK(cluster.written.size() == 5);
  }
}

TEST_CASE("kv load: a refusal names its key, and is unknown if an earlier attempt was") {
  for (const int unknown_outcomes : {0, 1}) {
    TwoRegions cluster;
    cluster.unknown_outcomes = unknown_outcomes;
    cluster.refused_key = "d";
    const Status status = cluster.Load();
    CHECK(status.code() == (unknown_outcomes > 0 ? StatusCode::kUnknownOutcome : StatusCode::kInvalidArgument));
    CHECK(status.message() == "key d: too large");
  }
}

TEST_CASE("kv load: unknown outcomes end at the deadline") {
  TwoRegions cluster;
  cluster.unknown_outcomes = 100;
  CHECK(cluster.Load().code() == StatusCode::kUnknownOutcome);
  CHECK(cluster.unknown_outcomes == 90);
}

}  // namespace
}  // namespace orrery::cli
