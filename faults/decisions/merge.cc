#include "raft/region/merge.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "faults/decisions/subjects.h"

namespace orrery::faults::decisions {
namespace {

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

  static std::string NameOf(MergeStep step) {
    return std::array{"expect", "freeze", "absorb", "abandon", "thaw", "release"}.at(static_cast<size_t>(step) - 1);
  }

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
    trial.Note(fmt::format("entry {}: {} of attempt {}, in {}", index.value() + 1, NameOf(proposal.step),
                           proposal.attempt.number.value(), ToString(side.region)));
    const auto change = ApplyMergeStep(side.region, side.state, proposal.step, proposal.attempt, ++index);
    if (!change) return false;
    is_merged = change->begin != side.region.begin;
    ORRERY_ASSERT(change->version >= side.region.epoch.version);
    if (is_merged) {
      ORRERY_ASSERT((source.state == MergeState{MergeRole::kFrozen, proposal.attempt}));
      ORRERY_ASSERT(change->begin == source.region.begin);
      ORRERY_ASSERT(change->version > std::max(source.region.epoch.version, target.region.epoch.version));
    }
    side.state = change->state;
    side.region.epoch.version = change->version;
    side.region.begin = change->begin;
    // Nobody would ever thaw a source whose target has forgotten it.
    if (!is_merged && source.state.role == MergeRole::kFrozen)
      ORRERY_ASSERT(target.state.attempt == source.state.attempt);
    return true;
  }

  /// A split or a change of members, which only a region outside a merge makes.
  void Change(Side& side, bool splits) {
    if (side.state.role != MergeRole::kNone) return;
    trial.Note(fmt::format("{} {}", ToString(side.region), splits ? "splits" : "changes its members"));
    ++(splits ? side.region.epoch.version : side.region.epoch.conf_version);
    if (splits && &side == &source) side.region.begin += 'a';
  }

  Trial& trial;
  Side source{{.id = RegionId(7), .epoch = {4, 2}, .begin = "a", .end = "m"}};
  Side target{{.id = RegionId(9), .epoch = {1 + trial.random.Below(7), 5}, .begin = "m", .end = "z"}};
  LogIndex index = {};
  bool is_merged = false;
};

void TryMerge(Trial& trial) {
  Random& random = trial.random;
  DrawnMerges merges{trial};
  std::vector<DrawnMerges::Proposal> proposed;
  for (int step = 0; step < 80 && !merges.is_merged; ++step) {
    if (const uint64_t action = random.Below(10); action == 0) {
      DrawnMerges::Side& side = random.Chance(0.5) ? merges.source : merges.target;
      merges.Change(side, random.Chance(0.5));
    } else if (action < 5 || proposed.empty()) {
      const std::vector<DrawnMerges::Proposal> due = merges.Due();
      proposed.push_back(due[random.Below(due.size())]);
    } else {
      const DrawnMerges::Proposal& late = proposed[proposed.size() - 1 - random.Skewed(proposed.size())];
      trial.Saw((merges.Apply(late) ? "" : "outdated ") + DrawnMerges::NameOf(late.step));
    }
  }
  // Undisturbed, a driver abandons at most one attempt.
  for (int step = 0; step < 6 && !merges.is_merged; ++step) {
    const std::vector<DrawnMerges::Proposal> due = merges.Due();
    if (!merges.Apply(due.front())) ORRERY_ASSERT(due.size() == 2 && merges.Apply(due.back()));
  }
  ORRERY_ASSERT(merges.is_merged);
}

}  // namespace

Subject MergeSubject() {
  return {.name = "merge",
          .law = "whatever entries come late, only a frozen source is absorbed, and the merge can end",
          .run = TryMerge,
          .states = 25,
          .least = 10,
          .cases = {"expect", "freeze", "absorb", "abandon", "thaw", "release", "outdated expect", "outdated freeze",
                    "outdated absorb", "outdated abandon", "outdated thaw", "outdated release"}};
}

}  // namespace orrery::faults::decisions
