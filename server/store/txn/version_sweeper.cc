#include "server/store/txn/version_sweeper.h"

#include <fmt/format.h>

#include <algorithm>

#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"
#include "server/store/replica_rows.h"
#include "txn/mvcc/version_key.h"

namespace orrery {
namespace {

/// About a second of work. Rounds are five seconds apart.
constexpr uint64_t kKeptRowsPerRound = 500'000;
/// So many of them do not count for each row of garbage, so that collection keeps up with any load.
constexpr uint64_t kKeptRowsPerGarbageRow = 8;

}  // namespace

std::vector<KeySpan> CountedKeysOf(const Store& store) {
  std::vector<KeySpan> replicas;
  for (const auto& [region, peer] : store.peers()) {
    if (region == kPdRegion || !peer->initialised()) continue;
    std::optional<KeySpan> keys = VersionCounts::KeysIn(peer->region().begin, peer->region().end);
    if (keys) replicas.push_back(*std::move(keys));
  }
  return replicas;
}

std::map<RegionId, Status> VersionSweeper::SweepRound(Timestamp removable, bool is_urgent) {
  Runtime& runtime = leaders_.runtime();
  removable_ = std::max(removable_, removable);
  std::vector<RegionId> regions;
  bool installs = false;  // Such a replica may have its rows already, and not yet its range.
  for (const auto& [region, peer] : store_.peers()) {
    regions.push_back(region);
    installs |= peer->installing();
  }
  // A removed replica returns after a crash unless its tombstone was durable, and then needs its counts.
  const bool clears = std::ranges::any_of(store_.tombstones(), [](const auto& each) { return each.second.clearing; });
  counts_.Align(CountedKeysOf(store_), !installs && !clears);
  counts_.RaiseFloors(removable_);
  // Legal: it only reads.
  if (runtime.probes.Buggify("server.garbage.audit", 0.5)) Audit();
  std::map<RegionId, Status> failures;
  if (removable_ == Timestamp()) return failures;
  if (!counts_.behind_since) counts_.behind_since = runtime.clock.Now();
  std::ranges::sort(regions);
  std::rotate(regions.begin(), std::ranges::upper_bound(regions, last_), regions.end());
  rows_left_ = kKeptRowsPerRound;
  for (const RegionId region : regions) {
    if (Status swept = Sweep(region, is_urgent); !swept.ok()) failures.emplace(region, std::move(swept));
    last_ = region;
    if (rows_left_ == 0) return failures;
    YieldAfterWork();
  }
  if (failures.empty()) counts_.behind_since.reset();
  return failures;
}

std::pair<Peer*, RangeVersions*> VersionSweeper::Find(RegionId region) {
  Peer* const peer = store_.Find(region);
  if (!HasRows(peer)) return {};
  const std::optional<KeySpan> keys = VersionCounts::KeysIn(peer->region().begin, peer->region().end);
  RangeVersions* const versions = keys ? counts_.Find(*keys) : nullptr;
  return {versions == nullptr ? nullptr : peer, versions};
}

Status VersionSweeper::Sweep(RegionId region, bool is_urgent) {
  Runtime& runtime = leaders_.runtime();
  for (bool is_first = true; rows_left_ > 0; is_first = false) {
    const auto [peer, versions] = Find(region);
    if (peer == nullptr) break;
    // While it applies an entry in portions, the counts are ahead of its state.
    if (is_first && !peer->applies_in_portions()) versions->OnRemovable(removable_, runtime.clock.Now());
    if (!versions->is_searching()) break;
    const uint64_t allowance = is_urgent ? UINT64_MAX : versions->Allowance(runtime.clock.Now(), counts_.retention());
    const bool leads = leaders_.Find(region).ok();
    if (allowance == 0 || (!leads && (versions->young() > 0 || versions->stuck_at == removable_))) break;

    const RegionSnapshot state = peer->Snapshot();
    const Bytes from = std::max(versions->position(), state.region().begin);
    const uint64_t rows_max = leads || versions->stuck_at == Timestamp() ? allowance : 1;
    const Timestamp floor = versions->SearchFloor();
    if (floor != Timestamp() && versions->recounts()) ORRERY_PROBE(runtime.probes, "server.garbage.floor_restored");
    ORRERY_ASSIGN_OR_RETURN(txn::GarbageSearch found, txn::FindGarbage(state, from, removable_, rows_max, floor));
    counts_.read_rows += found.kept_rows + found.garbage_rows;
    const uint64_t free_rows = std::min(found.kept_rows, found.garbage_rows * kKeptRowsPerGarbageRow);
    rows_left_ -= std::min(rows_left_, found.kept_rows - free_rows);
    const bool is_stuck = !leads && !found.row_keys.empty();
    versions->stuck_at = is_stuck ? removable_ : Timestamp();
    if (is_stuck) {
      found.next = found.row_keys.front();
    } else if (!found.row_keys.empty()) {
      ORRERY_RETURN_IF_ERROR(Remove(region, std::move(found.row_keys)));
    }
    if (versions->recounts() && found.young_rows > 0) {
      versions->Count(found.newest, found.young_rows, counts_.retention());
    }
    versions->OnSearched(std::move(found.next), found.kept_rows);
  }
  return Status::Ok();
}

Status VersionSweeper::Remove(RegionId region, std::vector<Bytes> row_keys) {
  ORRERY_PROBE(leaders_.runtime().probes, "server.garbage.swept");
  ORRERY_RETURN_IF_ERROR(txn::EnterRemoval(leaders_, region, removable_, soon_()));
  for (txn::GarbageCursor from{.row_key = row_keys.front(), .from = Timestamp()}; !from.row_key.empty();) {
    row_keys.erase(row_keys.begin(), std::ranges::lower_bound(row_keys, from.row_key));
    ORRERY_ASSIGN_OR_RETURN(from, txn::RemoveSomeGarbage(leaders_, region, row_keys, from, soon_()));
  }
  return Status::Ok();
}

void VersionSweeper::Audit() {
  const auto is_swept = [this](const auto& replica) {
    const RangeVersions* const versions = Find(replica.first).second;
    return versions != nullptr && versions->is_swept();
  };
  const auto next = std::find_if(store_.peers().upper_bound(audited_), store_.peers().end(), is_swept);
  audited_ = next == store_.peers().end() ? RegionId() : next->first;
  if (!audited_.valid()) return;
  const uint64_t counted = Find(audited_).second->young();
  const RegionSnapshot state = next->second->Snapshot();
  const Result<txn::GarbageSearch> found = txn::FindGarbage(state, state.region().begin, txn::kNewest, UINT64_MAX);
  if (!found.ok() || found->row_keys.empty()) return;
  ORRERY_PROBE(leaders_.runtime().probes, "server.garbage.audited");
  ORRERY_ASSERT_THAT(found->row_keys.size() <= counted,
                     fmt::format("region {} has counted {} versions, but {} keys will have garbage, such as {}",
                                 audited_.value(), counted, found->row_keys.size(), Printable(found->row_keys[0])));
}

}  // namespace orrery
