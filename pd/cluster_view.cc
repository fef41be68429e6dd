#include "pd/cluster_view.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace orrery {
namespace {

/// A region with this part of PdPolicy::hot_requests is not cold.
constexpr uint64_t kWarmPart = 10;
/// Below this part of it, requests are not what fills an event loop.
constexpr uint64_t kCostlyPart = 100;

}  // namespace

void ClusterView::Learn(const PdState& state) {
  replicas_ = state.cluster().replicas;
  config_ = state.config();
  policy_ = state.policy();
  may_merge_ = Has(state.version(), Feature::kMerges);
  for (const auto& [id, record] : state.stores()) {
    StoreView& store = stores_[id];
    if (store.record.life != record.life) store = StoreView{.report = {.life = record.life}};
    store.record = record;
  }
  index_.Relocate(state.stores(), config_.location_labels, regions_);
  // Both maps are in the order of ids, and nearly all regions are the same in both.
  auto known = regions_.by_id().begin();
  for (const auto& [id, region] : state.regions().by_id()) {
    while (known != regions_.by_id().end() && known->first < id) ++known;
    if (known != regions_.by_id().end() && known->first == id && known->second.region.epoch == region.epoch) continue;
    const auto news = regions_.Judge(region);
    if (news != RegionMap<RegionReport>::News::kNew) continue;
    Take(RegionReport{.region = region}, news);
    known = regions_.by_id().upper_bound(id);
  }
}

void ClusterView::Take(RegionReport report, RegionMap<RegionReport>::News news) {
  const Region& region = report.region;
  if (news == RegionMap<RegionReport>::News::kNew) {
    regions_.VisitFrom(region.begin, [&](const RegionReport& other) {
      if (!RangesOverlap(region.begin, region.end, other.region.begin, other.region.end)) return false;
      if (other.region.id != region.id) index_.Remove(other);
      return true;
    });
  }
  if (const RegionReport* known = regions_.Find(region.id)) {
    index_.Replace(*known, report);
  } else {
    index_.Add(report);
  }
  std::vector<RegionId> displaced;
  regions_.Take(std::move(report), displaced);
}

void ClusterView::Advance(Instant now) {
  constexpr Duration kPause = seconds(5);
  const Duration passed = now_ == Instant::Min() ? Duration(0) : now - now_;
  now_ = std::max(now_, now);
  if (passed <= Duration(0) || passed > kPause) return;
  for (auto& [id, store] : stores_) store.silent += passed;
  activity_.Advance(passed, policy_.merge_after);
}

Status ClusterView::HearStore(const StoreReport& report) {
  const auto found = stores_.find(report.life.store);
  if (found == stores_.end()) {
    return Status(StatusCode::kNotFound, "store " + ToString(report.life.store) + " has not registered");
  }
  StoreView& store = found->second;
  if (store.record.state == StoreState::kTombstone) {
    // Unlike kWrongTarget, this is not retried at other members.
    return Status(StatusCode::kConflict, "store " + ToString(report.life.store) + " was removed");
  }
  if (store.record.life != report.life) {
    return Status(StatusCode::kWrongTarget, "this incarnation of store " + ToString(report.life.store) + " is over");
  }
  store.report = report;
  store.silent = Duration(0);
  store.has_reported = true;
  for (const RegionLoad& load : std::exchange(store.report.loads, {})) {
    const RegionReport* region = regions_.Find(load.region);
    const RegionMember* leader = region == nullptr ? nullptr : region->Leader();
    if (leader == nullptr || leader->life != report.life || region->region.epoch.version != load.version) continue;
    // A region that has filled a shard's loop stays known, or the shard that has taken it would seem idle.
    const bool is_costly =
        index_.topology().has_shards() && (report.loop_full || activity_.loads().contains(load.region));
    const uint64_t part = is_costly ? kCostlyPart : kWarmPart;
    if (policy_.hot_requests == 0 || load.per_second * part < policy_.hot_requests) continue;
    activity_.NoteLoad(load);
    activity_.NoteWarm(load.region);
  }
  return Status::Ok();
}

Status ClusterView::HearRegion(RegionReport report) {
  const Region& region = report.region;
  if (!region.id.valid() || region.id == kPdRegion || (!region.end.empty() && region.end <= region.begin)) {
    return Status(StatusCode::kInvalidArgument, ToString(region) + " cannot be");
  }
  if (report.Leader() == nullptr) {
    return Status(StatusCode::kInvalidArgument, ToString(region) + " was reported by no member of it");
  }
  const RegionReport* known = regions_.Find(region.id);
  const bool same_epoch = known != nullptr && known->region.epoch == region.epoch;
  const bool older = same_epoch && std::tie(report.term, report.applied) < std::tie(known->term, known->applied);
  const RegionId id = region.id;
  const bool was_split = known == nullptr || region.begin > known->region.begin;
  const auto news = regions_.Judge(region);
  if (older || news == RegionMap<RegionReport>::News::kOutdated) {
    return Status(StatusCode::kConflict, "something newer is known of the region or its keys");
  }
  Take(std::move(report), news);
  if (was_split) activity_.NoteWarm(id);
  return Status::Ok();
}

}  // namespace orrery
