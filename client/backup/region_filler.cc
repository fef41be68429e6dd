#include "client/backup/region_filler.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "api/backup_rows.h"
#include "api/keys/raw_family.h"
#include "api/limits.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/retry.h"

namespace orrery::backup {
namespace {

constexpr TunableSize kFillBytesMin("size.backup.fill_bytes", size_t{2} << 20);
/// A piece with fewer segments delays the other writes of its region too briefly to be worth a split.
constexpr TunableSize kOwnRegionSegments("size.backup.own_region_segments", 8);
/// A store leads no more fills at a time.
constexpr size_t kConcurrentFillsMax = 8;
/// A fill reads the next segment while it sends one.
constexpr size_t kSegmentsPerFill = 2;
/// The portions of a piece begin at kFillBytesMin, and grow by this factor up to 64 times that size.
constexpr uint64_t kPortionGrowth = 4;
constexpr uint64_t kPortionFactorMax = 64;
constexpr int kFillAttempts = 3;
constexpr Duration kFillPause = milliseconds(200);

}  // namespace

/// One try to fill one range of one region.
struct RegionFiller::Attempt {
  Cluster::Route route;
  backuppb::IngestRequest request = {};
  size_t waiting_rows = 0;  ///< The number of rows in `request`.
  RestoreReport moved = {};
  uint64_t paced_bytes = 0;
  Status refusal = {};  ///< Why the region was not filled, if the restore can go on.
};

RegionFiller::RegionFiller(Parts parts, std::vector<const Segment*> segments)
    : parts_(std::move(parts)), segments_(std::move(segments)) {
  for (const Segment* const segment : segments_) {
    Bytes& key = last_keys_.emplace_back(segment->last_key);
    if (!parts_.map_key(key).value_or(false)) key.clear();
  }
  // A manifest names no first keys, so a piece reaches from the last key of one segment to that of another.
  const auto are_together = [this](const Bytes& a, const Bytes& b) {
    const auto has_both = [&](const KeySpan& range) { return range.Contains(a) && range.Contains(b); };
    return !a.empty() && a < b && b.starts_with(ByteView(a).substr(0, kRowPrefixBytes)) &&
           std::ranges::any_of(parts_.options.target, has_both);
  };
  for (size_t first = 0, last = 0; first < last_keys_.size(); first = ++last) {
    while (last + 1 < last_keys_.size() && are_together(last_keys_[last], last_keys_[last + 1])) ++last;
    Piece piece{.keys = {.begin = last_keys_[first], .end = last_keys_[last]}, .first = first, .last = last};
    if (IsWorthFilling(piece)) pieces_.push_back(std::move(piece));
  }
}

bool RegionFiller::IsWorthFilling(const Piece& piece) const {
  uint64_t bytes = 0;
  for (size_t index = piece.first + 1; index <= piece.last; ++index) bytes += segments_[index]->bytes;
  const uint64_t bytes_min = parts_.options.fill_bytes_min;
  return bytes_min == 0 ? kFillBytesMin.ReachedBy(bytes) : bytes >= bytes_min;
}

RegionFiller::Piece RegionFiller::Narrow(const Piece& piece, KeySpan keys) const {
  const auto segment_with = [&](const Bytes& key) {
    const auto begin = last_keys_.begin();
    return static_cast<size_t>(
        std::lower_bound(begin + static_cast<ptrdiff_t>(piece.first), begin + static_cast<ptrdiff_t>(piece.last), key) -
        begin);
  };
  const size_t first = segment_with(keys.begin);
  const size_t last = segment_with(keys.end);
  return {.keys = std::move(keys), .first = first, .last = last};
}

void RegionFiller::AddPortions(Piece rest, std::vector<Piece>& portions) const {
  uint64_t factor = 1;
  uint64_t bytes = 0;
  for (size_t index = rest.first + 1; index < rest.last; ++index) {
    bytes += segments_[index]->bytes;
    if (!kFillBytesMin.ReachedBy(bytes / factor)) continue;
    Piece later{.keys = {.begin = last_keys_[index], .end = rest.keys.end}, .first = index, .last = rest.last};
    if (!IsWorthFilling(later)) break;
    portions.push_back(
        {.keys = {.begin = rest.keys.begin, .end = later.keys.begin}, .first = rest.first, .last = index});
    rest = std::move(later);
    factor = std::min(factor * kPortionGrowth, kPortionFactorMax);
    bytes = 0;
  }
  portions.push_back(std::move(rest));
}

std::vector<Bytes> RegionFiller::OuterBorders() const {
  std::vector<Bytes> borders;
  for (const Piece& piece : pieces_) {
    if (!kOwnRegionSegments.ReachedBy(piece.last - piece.first)) continue;
    borders.emplace_back(WithoutRawFamily(piece.keys.begin));
    borders.emplace_back(WithoutRawFamily(piece.keys.end));
  }
  return borders;
}

Status RegionFiller::Run() {
  if (pieces_.empty()) return Status::Ok();
  const Status upgraded = parts_.cluster.CheckUpgraded(Feature::kFills);
  if (!upgraded.ok()) return upgraded.code() == StatusCode::kVersionMismatch ? Status::Ok() : upgraded;
  std::vector<Bytes> borders;
  ORRERY_RETURN_IF_ERROR(parts_.cluster.ListFences(parts_.options.target, &borders).status());
  // A region takes one fill at a time.
  std::map<size_t, std::vector<Piece>> by_region;
  for (const Piece& piece : pieces_) {
    for (const KeySpan& keys : DivideAt({piece.keys}, borders)) {
      const auto region = static_cast<size_t>(std::ranges::upper_bound(borders, keys.begin) - borders.begin());
      AddPortions(Narrow(piece, keys), by_region[region]);
    }
  }
  auto next = by_region.begin();
  const size_t concurrency = std::min<size_t>(parts_.options.job.concurrency, kConcurrentFillsMax);
  return ForEachIndex(parts_.cluster.runtime(), by_region.size(), concurrency, [&](size_t) {
    for (const Piece& piece : (next++)->second) ORRERY_RETURN_IF_ERROR(FillPiece(piece));
    return Status::Ok();
  });
}

/// The piece lay in one region, which may have been split since.
Status RegionFiller::FillPiece(const Piece& piece) {
  Cluster& cluster = parts_.cluster;
  KeySpan rest = piece.keys;
  int failures = 0;
  return Retry(cluster.runtime(), Backoff::Every(kFillPause), Deadline::Never(), [&]() -> NextTry {
    if (!IsWorthFilling(Narrow(piece, rest))) return Status::Ok();
    Attempt attempt;
    ORRERY_RETURN_IF_ERROR(cluster.AtKey(rest.begin, cluster.Soon(), [&](const Cluster::Route& route) {
      attempt.route = route;
      return Status::Ok();
    }));
    const Piece part = Narrow(piece, {.begin = rest.begin, .end = Cluster::EndWithin(attempt.route, rest.end)});
    const Status streamed = Stream(part, attempt);
    if (streamed.ok()) {
      ORRERY_PROBE(cluster.runtime().probes, "backup.region_filled");
      NoteFilled(part.keys);
      is_failing_ = false;
      parts_.report.rows += attempt.moved.rows;
      parts_.report.bytes += attempt.moved.bytes;
      parts_.report.expired_rows += attempt.moved.expired_rows;
    } else {
      if (attempt.refusal.ok()) return streamed;
      parts_.pace.Lost(attempt.paced_bytes);
      // A range that has rows is refused with kInvalidArgument.
      if (streamed.code() != StatusCode::kInvalidArgument) {
        if (!is_failing_ && ++failures < kFillAttempts) return NextTry::Later(streamed);
        is_failing_ = true;
      }
      ORRERY_PROBE(cluster.runtime().probes, "backup.fill_given_up");
    }
    rest.begin = part.keys.end;
    return rest.empty() ? NextTry(Status::Ok()) : NextTry::Now({StatusCode::kEpochNotMatch, "the region was split"});
  });
}

Status RegionFiller::Stream(const Piece& piece, Attempt& attempt) {
  attempt.request.set_job(parts_.fence.job);
  backuppb::FillStep& step = *attempt.request.mutable_fill();
  step.set_id(parts_.cluster.NewId());
  step.set_begin(piece.keys.begin);
  step.set_end(piece.keys.end);
  // The first request has no rows, so that nothing is read for a region that refuses.
  ORRERY_RETURN_IF_ERROR(Send(attempt, false));
  size_t sent_segments = 0;
  Status status;
  Condition turn("restore: next segment");
  const auto send_segment = [&](size_t index) {
    const Result<Bytes> rows = parts_.read(*segments_[piece.first + index]);
    turn.Await([&] { return sent_segments == index; });
    if (status.ok()) status = rows.ok() ? SendRows(*rows, attempt) : rows.status();
    ++sent_segments;
    turn.NotifyAll();
    return status;
  };
  ORRERY_RETURN_IF_ERROR(
      ForEachIndex(parts_.cluster.runtime(), piece.last - piece.first + 1, kSegmentsPerFill, send_segment));
  if (attempt.waiting_rows > 0) ORRERY_RETURN_IF_ERROR(Send(attempt, false));
  return Send(attempt, true);
}

Status RegionFiller::SendRows(ByteView block, Attempt& attempt) {
  const backuppb::FillStep& step = attempt.request.fill();
  BackupRowReader reader(block);
  Bytes key;
  for (size_t before = block.size(); std::optional<BackupRow> row = reader.Next(); before = reader.remaining()) {
    key = row->key;
    ORRERY_ASSIGN_OR_RETURN(const bool is_wanted, parts_.map_key(key));
    if (!is_wanted || key < step.begin() || key >= step.end()) continue;
    const size_t bytes = before - reader.remaining();
    const bool is_full =
        attempt.waiting_rows == kPieceRowsMax || attempt.request.rows().size() + bytes > parts_.pace.request_bytes();
    if (is_full && attempt.waiting_rows > 0) ORRERY_RETURN_IF_ERROR(Send(attempt, false));
    attempt.moved.bytes += bytes;
    if (row->expires_ms != 0 && row->expires_ms <= parts_.now_ms) {
      ++attempt.moved.expired_rows;
      continue;
    }
    row->key = key;
    AppendBackupRow(*row, *attempt.request.mutable_rows());
    ++attempt.waiting_rows;
  }
  return Status::Ok();
}

Status RegionFiller::Send(Attempt& attempt, bool is_last) {
  backuppb::FillStep& step = *attempt.request.mutable_fill();
  step.set_is_last(is_last);
  backuppb::IngestResponse response;
  const Status sent =
      parts_.cluster.Ask(attempt.route, StoreMethod::kIngest, attempt.request, response, parts_.cluster.Soon());
  if (!sent.ok()) {
    // A fill may wait long for a member that has failed, so only its first request shows that the region is down.
    const StatusCode code = sent.code();
    const bool is_refused = code == StatusCode::kConflict || code == StatusCode::kEpochNotMatch ||
                            code == StatusCode::kInvalidArgument || code == StatusCode::kVersionMismatch;
    if (is_refused || step.sequence() > 0) attempt.refusal = sent;
    return sent;
  }
  step.set_sequence(step.sequence() + 1);
  attempt.request.mutable_rows()->clear();
  attempt.moved.rows += std::exchange(attempt.waiting_rows, 0);
  // After the last request the rows are stored, and an interruption must not hide that.
  const uint64_t bytes = attempt.moved.bytes - std::exchange(attempt.paced_bytes, attempt.moved.bytes);
  if (!is_last) return parts_.pace.Moved(bytes);
  parts_.pace.Skipped(bytes);
  return Status::Ok();
}

void RegionFiller::NoteFilled(KeySpan keys) {
  if (auto after = filled_.extract(keys.end)) keys.end = std::move(after.mapped());
  const auto next = filled_.lower_bound(keys.begin);
  if (next != filled_.begin() && std::prev(next)->second == keys.begin) keys.begin = std::prev(next)->first;
  filled_[keys.begin] = std::move(keys.end);
}

bool RegionFiller::HasFilled(ByteView first, ByteView last) const {
  const auto next = filled_.upper_bound(first);
  return next != filled_.begin() && last < std::prev(next)->second;
}

bool RegionFiller::HasFilledSegment(size_t index) const {
  // Filled ranges of different keyspaces never adjoin, so both keys are in one piece.
  return index > 0 && last_keys_[index - 1] < last_keys_[index] && HasFilled(last_keys_[index - 1], last_keys_[index]);
}

}  // namespace orrery::backup
