#include "client/backup/raw_cut.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "api/access/access_denied.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"

namespace orrery::backup {
namespace {

/// Writes are paused meanwhile, so a phase takes few round trips. But more requests would wait in a busy store until
/// they time out and are sent again.
constexpr size_t kPinsAtOnce = 2048;
/// For all pins of an attempt. Idle regions stay unchanged even when their pause has ended.
constexpr TunableDuration kConsistentCutTimeout("timeout.backup.cut", seconds(5), milliseconds(5));
/// A pause ends with its confirmation, and else after this time for each region of the cut, or a second.
constexpr Duration kPausePerRegion = milliseconds(1);
/// Between attempts, so that clients are not paused most of the time.
constexpr Duration kCutRetryMin = milliseconds(100);
constexpr Duration kCutRetryMax = seconds(2);
constexpr TunableDuration kPinRenewalTimeout("timeout.backup.pin_renewal", seconds(1), milliseconds(1));
/// A store that is silent for so long has probably restarted, and so lost its pins.
constexpr TunableDuration kPinnedReadTimeout("timeout.backup.pinned_read", seconds(10), milliseconds(5));
constexpr Duration kPinnedReadRetry = milliseconds(100);

class CutAttempt {
 public:
  CutAttempt(Cluster& cluster, Duration hold, size_t regions)
      : cluster_(cluster),
        hold_(hold),
        pause_(kPausePerRegion * static_cast<int64_t>(regions)),
        deadline_(cluster.Soon().Earlier(
            Deadline::After(cluster.runtime().clock.Now(), kConsistentCutTimeout.Get() + pause_))) {
    cut_.id = cluster.NewId();
  }

  Result<RawCut> Run(const std::vector<KeySpan>& pieces) {
    const Status status = PinAndConfirm(pieces);
    if (!status.ok()) {
      HoldPins(cluster_, cut_.id, cut_.pins, Duration());
      return status;
    }
    std::sort(cut_.pins.begin(), cut_.pins.end(),
              [](const PinnedRange& a, const PinnedRange& b) { return a.range.begin < b.range.begin; });
    return std::move(cut_);
  }

 private:
  Status PinAndConfirm(const std::vector<KeySpan>& pieces) {
    Runtime& runtime = cluster_.runtime();
    ORRERY_RETURN_IF_ERROR(ForEachIndex(runtime, pieces.size(), kPinsAtOnce, [&](size_t index) {
      return cluster_.Walk(pieces[index], [&](const Cluster::Route& route, const Bytes& at) {
        return Pin(route, {.begin = at, .end = Cluster::EndWithin(route, pieces[index].end)});
      });
    }));
    // Legal: this process may stand still at any time.
    if (runtime.probes.Buggify("backup.slow_cut", 0.5)) runtime.scheduler.SleepFor(kCutRetryMin);
    if (cluster_.pd() != nullptr) {
      ORRERY_ASSIGN_OR_RETURN(cut_.at, cluster_.pd()->GetTimestamp(deadline_));
    }
    return ForEachIndex(runtime, cut_.pins.size(), kPinsAtOnce,
                        [&](size_t index) { return Confirm(cut_.pins[index]); });
  }

  Result<Bytes> Pin(const Cluster::Route& route, const KeySpan& range) {
    backuppb::PinRequest request;
    request.set_cut(cut_.id);
    request.set_hold_ms(static_cast<uint64_t>(pause_ / milliseconds(1)));
    backuppb::PinResponse response;
    ORRERY_RETURN_IF_ERROR(cluster_.Ask(route, StoreMethod::kPin, request, response, deadline_));
    cut_.pins.push_back({.range = range, .store = response.store(), .pin = response.pin()});
    return range.end;
  }

  Status Confirm(const PinnedRange& pinned) {
    backuppb::PinRequest request;
    request.set_cut(cut_.id);
    request.set_confirm(pinned.pin);
    request.set_hold_ms(static_cast<uint64_t>(hold_ / milliseconds(1)));
    backuppb::PinResponse response;
    // A route is also given up after timeouts. Only the store can tell that the region has changed.
    return cluster_.AtKey(pinned.range.begin, deadline_, [&](const Cluster::Route& route) {
      return cluster_.Ask(route, StoreMethod::kPin, request, response, deadline_);
    });
  }

  Cluster& cluster_;
  Duration hold_;
  Duration pause_;
  Deadline deadline_;
  RawCut cut_;
};

}  // namespace

Result<RawCut> TakeRawCut(Cluster& cluster, const std::vector<KeySpan>& ranges, const std::vector<Bytes>& borders,
                          Duration hold) {
  Runtime& runtime = cluster.runtime();
  std::vector<KeySpan> pieces = DivideAt(ranges, borders);
  std::erase_if(pieces, std::not_fn(IsRawRange));
  std::optional<Result<RawCut>> cut;
  ORRERY_RETURN_IF_ERROR(Retry(runtime, {kCutRetryMin, kCutRetryMax}, cluster.Soon(), [&]() -> NextTry {
    const Status status = cut.emplace(CutAttempt(cluster, hold, pieces.size()).Run(pieces)).status();
    if (status.code() != StatusCode::kConflict && !IsRetryable(status.code())) return status;
    ORRERY_PROBE(runtime.probes, "backup.cut_retried");
    return NextTry::Later(
        {StatusCode::kTimeout, fmt::format("the raw regions could not all be pinned at the same time ({}); "
                                           "`--raw per-key` does not need that",
                                           status.message())});
  }));
  return *std::move(cut);
}

void HoldPins(Cluster& cluster, uint64_t cut, const std::vector<PinnedRange>& pins, Duration hold) {
  std::set<uint64_t> distinct;
  for (const PinnedRange& pinned : pins) distinct.insert(pinned.store);
  const std::vector<uint64_t> stores(distinct.begin(), distinct.end());
  backuppb::HoldPinsRequest request;
  request.set_cut(cut);
  request.set_hold_ms(static_cast<uint64_t>(hold / milliseconds(1)));
  const auto tell = [&](size_t index) {
    backuppb::HoldPinsResponse response;
    const Deadline deadline = Deadline::After(cluster.runtime().clock.Now(), kPinRenewalTimeout.Get());
    // A pin that is not released expires, and one that is not renewed is found missing.
    cluster.AskStore(stores[index], StoreMethod::kHoldPins, request, response, deadline).IgnoreError();
    return Status::Ok();
  };
  ForEachIndex(cluster.runtime(), stores.size(), kPinsAtOnce, tell).IgnoreError();
}

Result<RowSource::Page> ReadPinned(Cluster& cluster, const std::vector<PinnedRange>& pins, const KeySpan& range,
                                   size_t bytes_max) {
  const auto pinned = std::partition_point(pins.begin(), pins.end(),
                                           [&](const PinnedRange& one) { return one.range.end <= range.begin; });
  if (pinned == pins.end() || !pinned->range.Contains(range.begin)) {
    return Status(StatusCode::kCompacted, "the raw data is not pinned any more");
  }
  backuppb::ExportRequest request;
  request.set_begin(range.begin);
  request.set_end(std::min(range.end, pinned->range.end));
  request.set_bytes_max(static_cast<uint32_t>(bytes_max));
  request.set_pin(pinned->pin);
  Runtime& runtime = cluster.runtime();
  const Deadline deadline = cluster.Soon().Earlier(Deadline::After(runtime.clock.Now(), kPinnedReadTimeout.Get()));
  backuppb::ExportResponse response;
  ORRERY_RETURN_IF_ERROR(Retry(runtime, Backoff::Every(kPinnedReadRetry), deadline, [&]() -> NextTry {
    const Status asked = cluster.AskStore(pinned->store, StoreMethod::kExport, request, response, deadline);
    if ((asked.ok() && !response.has_region_error()) || IsAccessDenied(asked)) return asked;
    return NextTry::Later(
        {StatusCode::kCompacted, fmt::format("store {}, which has pinned raw data, does not answer: {}", pinned->store,
                                             asked.ok() ? response.region_error().message() : asked.ToString())});
  }));
  ORRERY_RETURN_IF_ERROR(Cluster::StatusOf(response.failure()));
  if (response.next() <= range.begin || response.next() > range.end) {
    return Status(StatusCode::kCorruption, "a store's answer does not move on");
  }
  return RowSource::Page{.rows = std::move(*response.mutable_rows()), .next = response.next()};
}

}  // namespace orrery::backup
