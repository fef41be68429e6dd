#include "raft/region/merge.h"

#include <map>
#include <vector>

#include <doctest/doctest.h>

#include "raft/region/log/region_command.h"
#include "runtime/base/random.h"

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

/// Two neighbours, and the entries that the drivers of their merges have proposed. Any of these may reach its log at
/// any later time, and more than once, because a deposed leader's requests can be under way for long.
struct DrawnMerges {
  struct Side {
    Region region;
    MergeState state = {};
  };
  struct Proposal {
    MergeStep step;
    MergeAttempt attempt;
  };

  /// What a driver may propose now, by the diagram in merge.h.
  std::vector<Proposal> Due() const {
    const MergeAttempt& attempt = target.state.attempt;
    if (target.state.role == MergeRole::kNone) {
      return {{MergeStep::kExpect,
               {source.region.id, target.region.id, source.region.epoch, target.region.epoch, source.region.begin,
                LogIndex()}}};
    }
    if (target.state.role == MergeRole::kAbandoning) {
      const bool has_thawed = source.region.epoch.version > attempt.source_epoch.version;
      return {{has_thawed ? MergeStep::kRelease : MergeStep::kThaw, attempt}};
    }
    const bool is_frozen = source.state == MergeState{MergeRole::kFrozen, attempt};
    return {{is_frozen ? MergeStep::kAbsorb : MergeStep::kFreeze, attempt}, {MergeStep::kAbandon, attempt}};
  }

  bool Apply(const Proposal& proposal) {
    Side& side = proposal.step == MergeStep::kFreeze || proposal.step == MergeStep::kThaw ? source : target;
    const auto change = ApplyMergeStep(side.region, side.state, proposal.step, proposal.attempt, ++index);
    if (!change) return false;
    is_merged = change->begin != side.region.begin;
    CHECK(change->version >= side.region.epoch.version);
    if (is_merged) {
      CHECK((source.state == MergeState{MergeRole::kFrozen, proposal.attempt}));
      CHECK(change->begin == source.region.begin);
      CHECK(change->version > std::max(source.region.epoch.version, target.region.epoch.version));
    }
    side.state = change->state;
    side.region.epoch.version = change->version;
    side.region.begin = change->begin;
    // Nobody would ever thaw a source whose target has forgotten it.
    if (!is_merged && source.state.role == MergeRole::kFrozen) CHECK(target.state.attempt == source.state.attempt);
    return true;
  }

  /// A split or a change of members, which only a region outside a merge makes.
  static void Change(Side& side, bool splits) {
    if (side.state.role != MergeRole::kNone) return;
    ++(splits ? side.region.epoch.version : side.region.epoch.conf_version);
    if (splits && side.region.id == kMergeSource.id) side.region.begin += 'a';
  }

  Side source{kMergeSource};
  Side target{kMergeTarget};
  LogIndex index;
  bool is_merged = false;
};

TEST_CASE("merge properties: whatever entries come late, only a frozen source is absorbed, and the merge can end") {
  std::map<MergeStep, int> effective;
  std::map<MergeStep, int> outdated;
  for (uint64_t seed = 0; seed < 500; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    DrawnMerges merges;
    std::vector<DrawnMerges::Proposal> proposed;
    for (int step = 0; step < 80 && !merges.is_merged; ++step) {
      if (const uint64_t action = random.Below(10); action == 0) {
        DrawnMerges::Side& side = random.Chance(0.5) ? merges.source : merges.target;
        DrawnMerges::Change(side, random.Chance(0.5));
      } else if (action < 5 || proposed.empty()) {
        const std::vector<DrawnMerges::Proposal> due = merges.Due();
        proposed.push_back(due[random.Below(due.size())]);
      } else {
        const DrawnMerges::Proposal& late = proposed[proposed.size() - 1 - random.Skewed(proposed.size())];
        ++(merges.Apply(late) ? effective : outdated)[late.step];
      }
    }
    // Undisturbed, a driver abandons at most one attempt.
    for (int step = 0; step < 6 && !merges.is_merged; ++step) {
      const std::vector<DrawnMerges::Proposal> due = merges.Due();
      if (!merges.Apply(due.front())) REQUIRE((due.size() == 2 && merges.Apply(due.back())));
    }
    CHECK(merges.is_merged);
  }
  for (const MergeStep step : {MergeStep::kExpect, MergeStep::kFreeze, MergeStep::kAbsorb, MergeStep::kAbandon,
                               MergeStep::kThaw, MergeStep::kRelease}) {
    CAPTURE(static_cast<int>(step));
    CHECK(effective[step] >= 10);
    CHECK(outdated[step] >= 10);
  }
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
