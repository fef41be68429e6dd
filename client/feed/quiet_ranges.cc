#include "client/feed/quiet_ranges.h"

#include <algorithm>
#include <utility>

#include "api/methods.h"
#include "api/proto/feedpb.pb.h"
#include "client/caller.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/network.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr TunableDuration kRenewalTimeout("timeout.client.feed.renewal", milliseconds(500), milliseconds(1));
/// A store that only follows must not delay each round.
constexpr TunableDuration kMarklessStorePause("timeout.client.feed.silent_store", seconds(3), milliseconds(10));

}  // namespace

/// Each mark is older than the answer's confirmation by that store, so it leads to all later changes there.
bool QuietRanges::Add(const KeySpan& keys, Timestamp resolved, const Replicas& replicas) {
  bool has_marks = !replicas.stores.empty();
  for (const StoreId store : replicas.stores) {
    Source& source = sources_[store];
    source.is_wanted = true;
    has_marks = has_marks && source.boot != 0;
  }
  if (!has_marks || (!empty() && resolved != at_)) return false;
  ORRERY_PROBE(runtime_.probes, "client.feed.quiet");
  at_ = renewed_ = resolved;
  for (const StoreId store : replicas.stores) ++sources_[store].ranges;
  ranges_.emplace(replicas.region, Range{.keys = keys, .stores = replicas.stores});
  return true;
}

std::vector<KeySpan> QuietRanges::Renew(feedpb::ChangesRequest request, Deadline deadline) {
  const Instant now = runtime_.clock.Now();
  Instant latest = now + kRenewalTimeout.Get();
  if (!deadline.never()) latest = std::min(latest, now + (deadline.at() - now) / 2);
  std::erase_if(sources_, [now](const auto& known) {
    return known.second.ranges == 0 && !known.second.is_wanted && known.second.skipped_until <= now;
  });
  std::vector<std::pair<StoreId, PendingCall>> calls;
  for (auto& [store, source] : sources_) {
    source.is_wanted = false;
    if (now < source.skipped_until) continue;
    AskForChanged(store, request);
    calls.emplace_back(store,
                       Caller(runtime_, rpc_)
                           .Start(store, {StoreMethod::kChanges, request.SerializeAsString()}, Deadline::At(latest)));
  }
  std::vector<KeySpan> taken;
  for (auto& [store, call] : calls) {
    const RpcReply reply = call.Get();
    feedpb::ChangesResponse response;
    if (!reply.status.ok() || !response.ParseFromString(reply.payload)) response.Clear();
    const feedpb::ChangedRegions& changed = response.changed();
    if (!changed.is_complete()) TakeAllOn(store, taken);
    for (const uint64_t number : changed.regions()) {
      const RegionId region(number);
      for (auto range = ranges_.lower_bound(region); range != ranges_.end() && range->first == region;) {
        ORRERY_PROBE(runtime_.probes, "client.feed.quiet_ended");
        range = Take(range, taken);
      }
    }
    Source& source = sources_.at(store);
    source.boot = changed.mark().boot();
    source.notes = changed.mark().notes();
    if (source.boot != 0) continue;
    TakeAllOn(store, taken);
    source.skipped_until = now + kMarklessStorePause.Get();
  }
  renewed_ = Timestamp(request.to());
  return taken;
}

QuietRanges::Ranges::iterator QuietRanges::Take(Ranges::iterator range, std::vector<KeySpan>& taken) {
  for (const StoreId store : range->second.stores) {
    size_t& ranges = sources_.at(store).ranges;
    ORRERY_ASSERT(ranges > 0);
    --ranges;
  }
  taken.push_back(std::move(range->second.keys));
  YieldAfterWork();
  return ranges_.erase(range);
}

void QuietRanges::TakeAllOn(StoreId store, std::vector<KeySpan>& taken) {
  const Source& source = sources_.at(store);
  if (source.ranges > 0) ORRERY_PROBE(runtime_.probes, "client.feed.quiet_store_lost");
  for (auto range = ranges_.begin(); source.ranges > 0;) {
    range = std::ranges::count(range->second.stores, store) > 0 ? Take(range, taken) : std::next(range);
  }
}

std::vector<KeySpan> QuietRanges::TakeAll() {
  std::vector<KeySpan> taken;
  while (!empty()) Take(ranges_.begin(), taken);
  return taken;
}

std::vector<StoreId> QuietRanges::stores() const {
  std::vector<StoreId> all;
  for (const auto& [store, source] : sources_) {
    if (source.ranges > 0) all.push_back(store);
  }
  return all;
}

void QuietRanges::AskForChanged(StoreId store, feedpb::ChangesRequest& request) const {
  request.clear_since();
  const auto source = sources_.find(store);
  if (source == sources_.end()) return;
  request.mutable_since()->set_boot(source->second.boot);
  request.mutable_since()->set_notes(source->second.notes);
}

bool QuietRanges::IsAffected(StoreId store, const feedpb::ChangesResponse& response) const {
  const auto source = sources_.find(store);
  if (source == sources_.end() || source->second.ranges == 0) return false;
  const auto is_quiet = [this](uint64_t region) { return ranges_.contains(RegionId(region)); };
  return !response.changed().is_complete() || std::ranges::any_of(response.changed().regions(), is_quiet);
}

}  // namespace orrery
