#include "server/offline/recovery/plan_invariants.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <vector>

#include "runtime/base/assert.h"
#include "server/offline/recovery/pd_founding.h"

namespace orrery::recovery {
namespace {

bool Survives(const StoreLife& store, const Plan& plan) {
  return std::ranges::count(plan.survivors, store, &Survivor::store) == 1;
}

void AssertKeysAreCoveredOnce(const Plan& plan) {
  std::vector<const Region*> regions;
  for (const Region& region : plan.kept) regions.push_back(&region);
  for (const Piece& piece : plan.pieces) regions.push_back(&piece.region);
  std::ranges::sort(regions, [](const Region* a, const Region* b) { return a->begin < b->begin; });
  ByteView covered;
  for (const Region* region : regions) {
    ORRERY_ASSERT_THAT(region->begin == covered, ToString(*region));
    ORRERY_ASSERT_THAT(region->end.empty() == (region == regions.back()), ToString(*region));
    covered = region->end;
  }
}

void AssertMajority(const Configuration& configuration, const Plan& plan) {
  int old_margin = 0;
  int new_margin = 0;
  for (const GroupMember& member : configuration.members) {
    const int vote = Survives(member.life, plan) ? 1 : -1;
    if (raft::VotesInOld(member.role)) old_margin += vote;
    if (raft::VotesInNew(member.role)) new_margin += vote;
  }
  ORRERY_ASSERT(old_margin > 0);
  ORRERY_ASSERT(new_margin > 0);
}

/// For a group of which the plan says that it has lost no write.
void AssertMajorities(const Census::Group& group, const Plan& plan) {
  for (const Configuration* configuration : group.configurations) AssertMajority(*configuration, plan);
  LogIndex committed;
  for (const Copy& copy : group.copies) committed = std::max(committed, copy.replica->commit);
  for (const Copy& copy : group.copies) {
    for (const Configuration& configuration : copy.replica->configurations) {
      if (configuration.since > committed) AssertMajority(configuration, plan);
    }
  }
}

void AssertBestLog(const Piece& piece, const Census::Group& group) {
  std::tuple<Term, LogIndex> best;
  std::tuple<Term, LogIndex> chosen;
  const auto has_keys = [&](const Region& part) { return part.Covers(piece.region.begin, piece.region.end); };
  bool is_found = false;
  for (const Copy& copy : group.copies) {
    if (std::ranges::none_of(copy.replica->parts, has_keys)) continue;
    const std::tuple end(copy.replica->last_term, copy.replica->last_index);
    best = std::max(best, end);
    if (copy.survey->store.store != piece.store() || copy.replica->last_index != piece.last_index) continue;
    chosen = std::max(chosen, end);
    is_found = true;
  }
  ORRERY_ASSERT_THAT(is_found && chosen == best, ToString(piece.region));
}

void AssertSources(const Plan& plan, const Census& census) {
  for (const Region& region : plan.kept) AssertMajorities(census.groups().at(region.id), plan);
  for (const Piece& piece : plan.pieces) {
    ORRERY_ASSERT(piece.region.members.size() == 1);
    ORRERY_ASSERT(Survives(piece.region.members.front().life, plan));
    ORRERY_ASSERT(piece.source.valid() || !piece.complete);
    if (piece.source.valid()) AssertBestLog(piece, census.groups().at(piece.source));
    if (piece.complete) AssertMajorities(census.groups().at(piece.source), plan);
  }
  for (const GroupMember& member : plan.pd.members) ORRERY_ASSERT(Survives(member.life, plan));
  if (plan.pd.complete) AssertMajorities(census.groups().at(kPdRegion), plan);
}

/// A region that is neither kept nor retired could come back from a message or a log.
void AssertRegionsAreKeptOrRetired(const Plan& plan, std::span<const Survey> surveys) {
  std::set<RegionId> kept;
  for (const Region& region : plan.kept) kept.insert(region.id);
  std::set<RegionId> staying;
  for (const Survivor& survivor : plan.survivors) staying.insert(survivor.stays.begin(), survivor.stays.end());
  ORRERY_ASSERT(staying == kept);
  if (!plan.has_pd()) return;  // The only region keeps its id.
  for (const Survey& survey : surveys) {
    for (const Replica& replica : survey.replicas) {
      if (replica.applied.id == kPdRegion) continue;
      for (const Region& part : replica.parts) {
        ORRERY_ASSERT_THAT(kept.contains(part.id) != std::ranges::binary_search(plan.retired, part.id), ToString(part));
      }
    }
  }
}

void AssertNumbersAreNew(const Plan& plan, std::span<const Survey> surveys) {
  // No cluster counts so far, but a file may say so, and then the plan's numbers wrap around.
  constexpr uint64_t kCountedMax = UINT64_MAX / 2;
  const auto wraps = [](const Survey& survey) {
    const PdState pd = PdStateOf(survey.pd_rows).value();  // The planner has read them too.
    return std::max({survey.maxima.region_id, survey.maxima.region_version, survey.maxima.time_ms, pd.ids_below(),
                     pd.timestamps_below_ms()}) > kCountedMax;
  };
  if (std::ranges::any_of(surveys, wraps)) return;
  for (const Survey& survey : surveys) {
    const Maxima& seen = survey.maxima;
    ORRERY_ASSERT(plan.first_id > seen.region_id);
    ORRERY_ASSERT(plan.first_time_ms > seen.time_ms);
    ORRERY_ASSERT(plan.safe_point >= seen.safe_point);
    ORRERY_ASSERT(plan.removal_point >= seen.removal_point);
    for (const Piece& piece : plan.pieces) {
      ORRERY_ASSERT(piece.region.epoch.version > seen.region_version);
      ORRERY_ASSERT(!plan.has_pd() || (piece.region.id.value() > seen.region_id));
      ORRERY_ASSERT(piece.region.id.value() < plan.first_id);
    }
  }
}

}  // namespace

void AssertInvariants(const Plan& plan, std::span<const Survey> surveys, const Census& census) {
  ORRERY_ASSERT(plan.new_cluster != plan.old_cluster);
  ORRERY_ASSERT(plan.survivors.size() == surveys.size());
  AssertKeysAreCoveredOnce(plan);
  AssertSources(plan, census);
  AssertRegionsAreKeptOrRetired(plan, surveys);
  AssertNumbersAreNew(plan, surveys);
}

}  // namespace orrery::recovery
