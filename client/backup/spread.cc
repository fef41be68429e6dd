#include "client/backup/spread.h"

#include <algorithm>
#include <map>

#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"

namespace orrery::backup {
namespace {

constexpr TunableSize kKeysPerSplitMax("size.backup.keys_per_split", 32);
constexpr Duration kSpreadPoll = milliseconds(20);
constexpr TunableDuration kSpreadTimeout("timeout.backup.spread", seconds(3), milliseconds(20));
constexpr Duration kSpreadTimeoutPerKey = milliseconds(50);
/// Each round moves one replica of a region, or its leadership.
constexpr int kScatterRounds = 3;

/// Those of `row_keys` that lie inside of the region, or an even choice of them.
std::vector<Bytes> SplitKeysIn(const Region& region, const std::vector<Bytes>& row_keys) {
  const auto first = std::upper_bound(row_keys.begin(), row_keys.end(), region.begin);
  const auto last = region.end.empty() ? row_keys.end() : std::lower_bound(first, row_keys.end(), region.end);
  const auto count = static_cast<size_t>(last - first);
  const size_t taken = kKeysPerSplitMax.Cap(count);
  std::vector<Bytes> keys;
  keys.reserve(taken);
  for (size_t i = 0; i < taken; ++i) keys.push_back(first[static_cast<ptrdiff_t>(i * count / taken)]);
  return keys;
}

/// Scattering evens out the stores' totals, which can leave a range of keys without a leader on some store. So in key
/// order, each region goes to the voter that has had the fewest. One that is refused stays where it is.
void DealLeaders(PdClient& pd, const std::vector<const RegionOverview*>& regions, Deadline deadline) {
  std::map<StoreId, size_t> dealt;
  for (const RegionOverview* one : regions) {
    StoreId to = one->leader;
    if (!to.valid()) continue;
    for (const RegionMember& member : one->region.members) {
      if (!member.learner && dealt[member.life.store] < dealt[to]) to = member.life.store;
    }
    ++dealt[to];
    if (to == one->leader) continue;
    const RegionWish transfer{
        .kind = RegionWish::Kind::kTransfer, .region = one->region.id, .from = {}, .to = to, .keys = {}};
    pd.ChangeRegion(transfer, deadline).IgnoreError();
  }
}

}  // namespace

bool SpreadRegions(Runtime& runtime, PdClient& pd, const std::vector<Bytes>& row_keys) {
  if (row_keys.empty()) return true;
  bool has_borders = false;
  const Deadline deadline = Deadline::After(
      runtime.clock.Now(), kSpreadTimeout.Get() + kSpreadTimeoutPerKey * static_cast<int64_t>(row_keys.size()));
  int rounds = 0;
  PollUntil(runtime, kSpreadPoll, deadline, [&] {
    const Result<PdOverview> overview = pd.Overview(deadline);
    if (!overview.ok()) return true;
    bool is_settled = true;
    std::vector<const RegionOverview*> made;
    for (const RegionOverview& one : overview->regions) {
      if (one.region.id == kPdRegion) continue;
      RegionWish split{.region = one.region.id, .from = {}, .to = {}, .keys = SplitKeysIn(one.region, row_keys)};
      const bool is_made = std::binary_search(row_keys.begin(), row_keys.end(), one.region.end);
      if (is_made) made.push_back(&one);
      if (split.keys.empty() && (!is_made || one.doing.empty())) continue;
      is_settled = false;
      if (one.doing.empty()) pd.ChangeRegion(split, deadline).IgnoreError();  // The next look tells.
    }
    has_borders = made.size() == row_keys.size();
    if (!is_settled) return false;
    ORRERY_PROBE(runtime.probes, "backup.regions_spread");
    if (++rounds > kScatterRounds + 1) return true;
    if (rounds > kScatterRounds) {
      DealLeaders(pd, made, deadline);
      return false;
    }
    for (const RegionOverview* one : made) {
      const RegionWish scatter{
          .kind = RegionWish::Kind::kScatter, .region = one->region.id, .from = {}, .to = {}, .keys = {}};
      pd.ChangeRegion(scatter, deadline).IgnoreError();  // Then it stays where it is.
    }
    return false;
  });
  return has_borders;
}

}  // namespace orrery::backup
