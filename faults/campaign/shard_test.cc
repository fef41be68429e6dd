#include "faults/campaign/shard.h"

#include <doctest/doctest.h>

#include "faults/capsule/files.h"
#include "faults/capsule/scratch_folder.h"

namespace orrery::faults {
namespace {

TEST_CASE("Shards: they are numbered from 0") {
  CHECK(ParseShardNumber("2/8")->index == 2);
  CHECK(ParseShardNumber("2/8")->count == 8);
  CHECK(ParseShardNumber("8/8").status().message() == "there is no shard 8/8: shards are numbered from 0 to 7");
  for (const char* bad : {"", "1", "/8", "1/", "0/0", "-1/8", "1/8/2", "a/b", "0/1001"}) {
    CAPTURE(bad);
    CHECK(ParseShardNumber(bad).code() == StatusCode::kInvalidArgument);
  }
}

TEST_CASE("Shards: their seeds are those of one campaign, each once") {
  for (uint64_t count = 1; count <= 7; ++count) {
    for (uint64_t seeds = count; seeds <= 20; ++seeds) {
      uint64_t next = 100;
      for (uint64_t index = 0; index < count; ++index) {
        const SeedRange part = SeedsOfShard({.first = 100, .count = seeds}, {.index = index, .count = count});
        CHECK(part.first == next);
        CHECK(part.count > 0);
        next += part.count;
      }
      CHECK(next == 100 + seeds);
    }
  }
  CHECK(SeedsOfShard({.first = 5, .count = 0}, {.index = 2, .count = 3}).first == 2'000'000'005);
}

TEST_CASE("Runs: a name is that of a file, and chooses the seeds") {
  CHECK(CheckRunName("night-2026.12_1").ok());
  for (const std::string& bad :
       {std::string(), std::string("a/b"), std::string(".."), std::string("a b"), std::string(101, 'a')}) {
    CHECK(CheckRunName(bad).code() == StatusCode::kInvalidArgument);
  }
  CHECK(FirstSeedOfRun("1") != FirstSeedOfRun("2"));
  CHECK(FirstSeedOfRun("1") < uint64_t{1} << 53);
}

TEST_CASE("Shard record: it survives its file, and no beginning of the file is taken for it") {
  const ScratchFolder folder;
  REQUIRE(folder.status().ok());
  CHECK(ReadShardRecord(folder.path()).code() == StatusCode::kNotFound);
  const std::string text =
      FormatShardRecord({.setup = {.run = "r", .scenarios = {"a", "b"}, .command = {"x", "y"}, .shard_count = 3},
                         .index = 2,
                         .ending = ShardEnding::kInterrupted,
                         .canaries = {ToResultLine({.scenario = "canary", .seed = 1, .exit_code = 10}, "")},
                         .minimal_runs = {{.scenario = "a", .seed = 4, .kinds = {"kill", "put"}, .story = "s"}},
                         .replays = {{.signature = "s", .outcome = ReplayOutcome::kFailed, .exit_code = 10}}});
  const auto read = [&](std::string_view content) {
    REQUIRE(WriteFileAtomically(folder.path() + "/shard.json", content).ok());
    return ReadShardRecord(folder.path());
  };
  const Result<ShardRecord> again = read(text);
  REQUIRE(again.ok());
  CHECK(FormatShardRecord(*again) == text);
  CHECK(again->minimal_runs.at(0).capsule == folder.path() + "/a-4.capsule");
  CHECK(read(text.substr(0, text.size() / 2))
            .status()
            .message()
            .ends_with("shard.json: is truncated or not a JSON object"));
  CHECK(read(R"({"version":2})").code() == StatusCode::kVersionMismatch);
  CHECK(read(R"({"version":1})").status().message().ends_with("shard.json: campaign: is missing"));
}

}  // namespace
}  // namespace orrery::faults
