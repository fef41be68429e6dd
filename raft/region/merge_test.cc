#include "raft/region/merge.h"

#include <doctest/doctest.h>

#include "raft/region/log/region_command.h"

namespace orrery {
namespace {

const Region kMergeSource{.id = RegionId(7), .epoch = {4, 2}, .begin = "a", .end = "m", .members = {}};
const Region kMergeTarget{.id = RegionId(9), .epoch = {3, 5}, .begin = "m", .end = "z", .members = {}};

MergeAttempt AttemptNumber(uint64_t number) {
  return {.source = kMergeSource.id,
          .target = kMergeTarget.id,
          .source_epoch = kMergeSource.epoch,
          .target_epoch = kMergeTarget.epoch,
          .source_begin = "a",
          .number = LogIndex(number)};
}

TEST_CASE("merge: the target takes the source's range at a version above both") {
  const auto expecting = ApplyMergeStep(kMergeTarget, {}, MergeStep::kExpect, AttemptNumber(0), LogIndex(20));
  REQUIRE(expecting);
  CHECK(expecting->state.attempt == AttemptNumber(20));
  CHECK(!ApplyMergeStep(kMergeTarget, expecting->state, MergeStep::kAbsorb, AttemptNumber(19), LogIndex(21)));
  const auto merged =
      ApplyMergeStep(kMergeTarget, expecting->state, MergeStep::kAbsorb, AttemptNumber(20), LogIndex(21));
  REQUIRE(merged);
  CHECK(merged->version == 5);
  CHECK(merged->begin == "a");
  CHECK(merged->state.role == MergeRole::kNone);
  const MergeState abandoning{.role = MergeRole::kAbandoning, .attempt = AttemptNumber(20)};
  CHECK(!ApplyMergeStep(kMergeTarget, abandoning, MergeStep::kAbsorb, AttemptNumber(20), LogIndex(22)));
}

TEST_CASE("merge: a thaw outdates a late freeze, and ends only its own attempt") {
  Region source = kMergeSource;
  const auto thawed = ApplyMergeStep(source, {}, MergeStep::kThaw, AttemptNumber(20), LogIndex(5));
  REQUIRE(thawed);
  source.epoch.version = thawed->version;
  CHECK(!ApplyMergeStep(source, {}, MergeStep::kFreeze, AttemptNumber(20), LogIndex(6)));
  const MergeState frozen{.role = MergeRole::kFrozen, .attempt = AttemptNumber(30)};
  CHECK(!ApplyMergeStep(kMergeSource, frozen, MergeStep::kThaw, AttemptNumber(20), LogIndex(7)));
}

TEST_CASE("merge: stored formats") {
  const MergeState state{.role = MergeRole::kFrozen, .attempt = AttemptNumber(20)};
  const Bytes attempt = "\x07\x04\x02\x09\x03\x05\x01\x61\x14";
  CHECK(EncodeMergeState(state) == "\x03" + attempt);
  CHECK(*DecodeMergeState("\x03" + attempt) == state);
  CHECK(!DecodeMergeState("\x04" + attempt).ok());
  const RegionCommand command{
      .kind = RegionCommandKind::kMerge, .version = 4, .merge_step = MergeStep::kFreeze, .merge = state.attempt};
  const Bytes bytes = EncodeRegionCommand(command);
  CHECK(bytes == "\x01\x05\x04\x02" + attempt);
  CHECK(*DecodeRegionCommand(bytes) == command);
  for (size_t size = 0; size < bytes.size(); ++size) CHECK(!DecodeRegionCommand(bytes.substr(0, size)).ok());
}

}  // namespace
}  // namespace orrery
