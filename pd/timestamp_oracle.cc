#include "pd/timestamp_oracle.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// Large batches cannot take the turn of those up to this size.
constexpr uint32_t kSmallBatch = 1024;
/// Both sizes together move the timestamps at half the speed of time.
constexpr uint64_t kRunAheadEveryMs = 4;

}  // namespace

void TimestampOracle::Begin(Term term, uint64_t below_ms) {
  ORRERY_ASSERT(term > Term());
  ORRERY_ASSERT(term >= term_);
  term_ = term;
  next_ms_ = below_ms;
  next_number_ = 0;
  below_ms_ = below_ms;
  asked_ms_ = below_ms;
  ahead_from_ms_ = {};
}

void TimestampOracle::End() {
  term_ = Term();
}

Result<TimestampBatch> TimestampOracle::Take(uint32_t count, uint64_t wall_ms) {
  if (term_ == Term()) return Status(StatusCode::kNotLeader, "another member gives out the timestamps");
  if (count == 0 || count > kBatchMax) {
    return Status(StatusCode::kInvalidArgument,
                  std::to_string(count) + " timestamps were asked for, allowed are 1 to " + std::to_string(kBatchMax));
  }
  uint64_t physical = std::max(next_ms_, std::min(wall_ms, kPhysicalMax));
  // A little behind the clock is better than late, if the log is slow. (Much behind it would make new sessions old.)
  const bool log_is_late = next_ms_ < below_ms_ && physical >= below_ms_ && physical - below_ms_ < kWindowMs;
  if (log_is_late) physical = below_ms_ - 1;
  ORRERY_ASSERT(physical >= next_ms_);  // An earlier leader may have used everything below.
  uint64_t first = physical == next_ms_ ? next_number_ : 0;
  if (first + count > kBatchMax) {
    if (physical > wall_ms && !MayRunAhead(count, wall_ms)) {
      return Status(StatusCode::kBusy, "timestamps are taken faster than time passes");
    }
    ++physical;
    first = 0;
  }
  if (physical >= below_ms_) return Status(StatusCode::kBusy, "the next timestamps are not in the log yet");
  next_ms_ = physical;
  next_number_ = first + count;
  return TimestampBatch{.last = MakeTimestamp(physical, first + count - 1), .count = count, .term = term_};
}

bool TimestampOracle::MayRunAhead(uint32_t count, uint64_t wall_ms) {
  uint64_t& from_ms = ahead_from_ms_[count > kSmallBatch ? 1 : 0];
  if (wall_ms < from_ms) return false;
  from_ms = wall_ms + kRunAheadEveryMs;
  return true;
}

/// Counted from the present and never from the timestamps, so that the leads of successive leaders do not add up.
std::optional<uint64_t> TimestampOracle::NextLimit(uint64_t wall_ms) {
  const uint64_t now = std::min(wall_ms, kPhysicalMax);
  if (term_ == Term() || now + kWindowMs <= asked_ms_) return std::nullopt;
  const bool is_used_up = asked_ms_ == below_ms_ && next_ms_ + 1 >= below_ms_;
  if (!is_used_up && now + kWindowMs / 2 < asked_ms_) return std::nullopt;
  // Two limits at most are under way. More would only lengthen the queue of a log that is slower than they come.
  if (asked_ms_ >= below_ms_ + kWindowMs) return std::nullopt;
  asked_ms_ = now + kWindowMs;
  return asked_ms_;
}

void TimestampOracle::OnLimit(uint64_t below_ms) {
  below_ms_ = std::max(below_ms_, below_ms);
  asked_ms_ = std::max(asked_ms_, below_ms);
}

}  // namespace orrery
