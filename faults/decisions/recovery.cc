#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "faults/decisions/subjects.h"
#include "server/offline/recovery/make_plan.h"
#include "server/offline/recovery/testing/survey_parts.h"

namespace orrery::recovery {
namespace {

using faults::decisions::Trial;

/// The past of one region on stores 1 to 5, and the surveys of those that survive it. Entries up to 10 are everywhere.
/// A leader of term 2 has then had 11 to 14 acknowledged, of which 12 may begin a joint change, or 13 split the region.
struct DrawnLoss {
  explicit DrawnLoss(Trial& trial) : random{trial.random} {
    Stores all = {1, 2, 3, 4, 5};
    for (size_t i = all.size(); i > 1; --i) std::swap(all[i - 1], all[random.Below(i)]);
    old_voters.assign(all.begin(), all.begin() + (random.Chance(0.7) ? 3 : 5));
    new_voters = old_voters;
    const uint64_t event = random.Below(3);
    if (event == 1 && old_voters.size() == 3) new_voters.front() = all.back();
    splits = event == 2;
    DrawMajority(old_voters, holders);
    DrawMajority(new_voters, holders);
    if (splits && random.Chance(0.5))
      DrawMajority(Stores(holders.begin(), holders.end()), child_holders, old_voters.size());
    trial.Note(fmt::format("old voters {}; new voters {}; splits {}; entry 14 is on {}; the child's write is on {}",
                           fmt::join(old_voters, " "), fmt::join(new_voters, " "), splits, fmt::join(holders, " "),
                           fmt::join(child_holders, " ")));
    for (const uint64_t store : all) {
      if (random.Chance(0.45)) options.lost.emplace(store);
      if (!options.lost.contains(StoreId(store))) AddSurvey(store);
    }
  }

  /// Adds members of `voters` to `chosen` until it has more than half of them, or of `total`.
  void DrawMajority(const Stores& voters, std::set<uint64_t>& chosen, size_t total = 0) {
    const auto is_chosen = [&](uint64_t store) { return chosen.contains(store); };
    while (2 * static_cast<size_t>(std::ranges::count_if(voters, is_chosen)) <= std::max(total, voters.size())) {
      chosen.insert(voters[random.Below(voters.size())]);
    }
  }
  bool KeepsMajority(const Stores& voters) const {
    const auto survives = [this](uint64_t store) { return !options.lost.contains(StoreId(store)); };
    return 2 * static_cast<size_t>(std::ranges::count_if(voters, survives)) > voters.size();
  }

  /// The old voters, and a learner if one is to take over.
  Configuration Members(uint64_t since, bool is_joint) const {
    Configuration configuration = Voters(since, old_voters);
    if (new_voters == old_voters) return configuration;
    configuration.members.push_back(Voters(since, new_voters).members.front());
    configuration.members.back().role = is_joint ? raft::MemberRole::kIncomingVoter : raft::MemberRole::kLearner;
    if (is_joint) configuration.members.front().role = raft::MemberRole::kDemotingVoter;
    return configuration;
  }

  void AddSurvey(uint64_t store) {
    Survey& survey = surveys.emplace_back(
        Survey{.cluster = ClusterId(7), .store = LifeOf(store), .known_drivers = {StoreId(store)}});
    survey.maxima = {.region_id = 11, .region_version = 2};
    if (std::ranges::count(old_voters, store) + std::ranges::count(new_voters, store) == 0) return;
    const uint64_t shared = holders.contains(store) ? 14 : 10 + random.Below(4);
    const Region whole = RegionOn(10, 1, "a", "z", old_voters);
    Replica replica{.self = PeerId(store),
                    .applied = whole,
                    .commit = LogIndex(10 + random.Below(shared - 9)),
                    .configurations = {Members(10, false)},
                    .last_term = Term(shared > 10 ? 2 : 1),
                    .last_index = LogIndex(shared),
                    .parts = {whole}};
    if (shared == 10 && random.Chance(0.7)) replica.last_index = LogIndex(20);  // It led term 1, and was cut off.
    if (shared >= 12 && new_voters != old_voters) replica.configurations.push_back(Members(12, true));
    if (splits && shared >= 13) {
      const Region child = RegionOn(11, 2, "a", "m", old_voters);
      replica.parts = {RegionOn(10, 2, "m", "z", old_voters), child};
      replica.reshaping = !child_holders.contains(store) && random.Chance(0.5);
      if (!replica.reshaping) {
        replica.parts.pop_back();
        replica.applied = replica.parts.front();
        replica.commit = LogIndex(shared);
        const LogIndex last(child_holders.contains(store) ? 3 : 1);
        survey.replicas.push_back({.self = PeerId(store),
                                   .applied = child,
                                   .commit = LogIndex(1),
                                   .configurations = {Voters(1, old_voters)},
                                   .last_term = Term(last.value()),
                                   .last_index = last,
                                   .parts = {child}});
      }
      has_split.insert(store);
    }
    survey.replicas.push_back(std::move(replica));
  }

  /// Whether that replica has every acknowledged write to the key, which is "b" or "x".
  bool HasAllWrites(uint64_t store, RegionId region, const std::string& key) const {
    if (!splits || key == "x") return region == RegionId(10) && holders.contains(store);
    return child_holders.empty() ? has_split.contains(store) : region == RegionId(11) && child_holders.contains(store);
  }

  Random& random;
  Stores old_voters;
  Stores new_voters;
  bool splits = false;
  std::set<uint64_t> holders;        ///< Of entry 14.
  std::set<uint64_t> child_holders;  ///< Of a write that the child has acknowledged; empty: there was none.
  std::set<uint64_t> has_split;      ///< Survivors with entry 13.
  std::vector<Survey> surveys;
  PlanOptions options{.allow_empty = true};
};

/// What the plan does with the key, after a check that it is right to.
std::string CheckedFate(const DrawnLoss& loss, const Plan& plan, const std::string& key) {
  const auto has_all = [&](StoreId store, RegionId region) { return loss.HasAllWrites(store.value(), region, key); };
  const auto holds_key = [&](const Region& region) { return region.Contains(Border(key)); };
  const bool has_majorities = loss.KeepsMajority(loss.old_voters) && loss.KeepsMajority(loss.new_voters);
  if (const auto kept = std::ranges::find_if(plan.kept, holds_key); kept != plan.kept.end()) {
    ORRERY_ASSERT(has_majorities);
    ORRERY_ASSERT(std::ranges::any_of(plan.survivors, [&](const Survivor& survivor) {
      return has_all(survivor.store.store, kept->id) && std::ranges::count(survivor.stays, kept->id) == 1;
    }));
    return "kept";
  }
  const Piece& piece = *std::ranges::find_if(plan.pieces, holds_key, &Piece::region);
  const bool is_listed = std::ranges::any_of(
      LossRanges(plan), [&](const LossRange& range) { return holds_key({.begin = range.begin, .end = range.end}); });
  ORRERY_ASSERT(is_listed != has_majorities);
  bool has_copy = false;
  bool has_whole_copy = false;
  for (const Survey& survey : loss.surveys) {
    for (const Replica& replica : survey.replicas) {
      has_copy |= holds_key(replica.applied);
      has_whole_copy |= holds_key(replica.applied) && has_all(survey.store.store, replica.applied.id);
    }
  }
  ORRERY_ASSERT(piece.source.valid() == has_copy);
  ORRERY_ASSERT(has_whole_copy || is_listed);
  if (has_whole_copy) ORRERY_ASSERT(has_all(piece.store(), piece.source));
  if (!has_copy) return "empty";
  return is_listed ? (has_whole_copy ? "listed but whole" : "lost writes") : "rebuilt without loss";
}

void TryRecovery(Trial& trial) {
  DrawnLoss loss(trial);
  if (loss.surveys.empty()) return;
  for (const Survey& survey : loss.surveys) {
    trial.Note(fmt::format("store {} survives", survey.store.store.value()));
    for (const Replica& replica : survey.replicas) {
      trial.Note(fmt::format("  {}: committed {}, last entry {} of term {}", ToString(replica.applied),
                             replica.commit.value(), replica.last_index.value(), replica.last_term.value()));
    }
  }
  const Plan plan = MakePlan(loss.surveys, loss.options).value();
  for (const Piece& piece : plan.pieces) {
    trial.Note(fmt::format("{} is made from region {} on store {}", ToString(piece.region), piece.source.value(),
                           piece.store().value()));
  }
  for (const char* const key : {"b", "x"}) trial.Saw(CheckedFate(loss, plan, key));
  std::ranges::reverse(loss.surveys);
  ORRERY_ASSERT(MakePlan(loss.surveys, loss.options).value().new_cluster == plan.new_cluster);
}

}  // namespace
}  // namespace orrery::recovery

namespace orrery::faults::decisions {

Subject RecoverySubject() {
  return {.name = "recovery",
          .law = "a write that has survived is kept, and keys are listed exactly if a majority is lost",
          .run = recovery::TryRecovery,
          .states = 75,
          .least = 20,
          .cases = {"kept", "rebuilt without loss", "listed but whole", "lost writes", "empty"}};
}

}  // namespace orrery::faults::decisions
