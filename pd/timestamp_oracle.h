#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "api/timestamp.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"

namespace orrery {

/// `count` timestamps of one millisecond, one after the other.
struct TimestampBatch {
  Timestamp last;
  uint32_t count = 0;
  /// The leadership that gave it. Answer it only once it is certain that this very leadership still lasted after it was
  /// taken (Leadership::Confirm): else a successor may have given larger ones to somebody who has asked before.
  Term term;

  Timestamp first() const { return Timestamp(last.value() - (count - 1)); }
};

/// Gives out timestamps. The law: one that is asked for after another was received is larger, whatever clocks do and
/// whoever leads.
///
/// The leader gives out only what lies below a limit that its log holds already (TimestampsBelow), and a new leader
/// begins there. Physical time follows the leader's present. Timestamps never lead that by more than kWindowMs, however
/// many are taken and however often leaders change, and a lead shrinks. Pure: time and the log are told to it.
class TimestampOracle {
 public:
  /// How far ahead of the clock the limit is raised. A new leader may begin that much in the future.
  static constexpr uint64_t kWindowMs = 3000;
  /// What fits beside the logical part, about the year 4199. A clock that says more is taken to say this.
  static constexpr uint64_t kPhysicalMax = (uint64_t{1} << (64 - kLogicalBits)) - 1 - kWindowMs;
  static constexpr uint32_t kBatchMax = uint32_t{1} << kLogicalBits;

  /// A leadership begins. `below_ms` is the limit that the log holds, this leadership's first entry being applied.
  void Begin(Term term, uint64_t below_ms);
  void End();

  /// The next `count` timestamps. `wall_ms`: milliseconds since 1970 by the leader's present, which must pass the
  /// limit of Begin less kWindowMs. kNotLeader; kBusy until a new limit is in the log, or time has passed;
  /// kInvalidArgument unless 1 <= count <= kBatchMax.
  Result<TimestampBatch> Take(uint32_t count, uint64_t wall_ms);

  /// The limit to propose now, if any: asked for well before the present one is reached, and once each. Ask after every
  /// Take and at least every kWindowMs / 4.
  std::optional<uint64_t> NextLimit(uint64_t wall_ms);
  /// The log holds this limit now.
  void OnLimit(uint64_t below_ms);
  /// What NextLimit wanted was not proposed after all.
  void OnLimitRefused() { asked_ms_ = below_ms_; }

  /// No timestamp that it gives is of an earlier millisecond.
  uint64_t next_ms() const { return next_ms_; }

 private:
  /// Whether a batch may use the next millisecond, although that is ahead of the present.
  bool MayRunAhead(uint32_t count, uint64_t wall_ms);

  Term term_;                 // Zero: does not lead.
  uint64_t next_ms_ = 0;      // The next timestamp is of this millisecond or a later one,
  uint64_t next_number_ = 0;  // and of that has this number or a larger one.
  uint64_t below_ms_ = 0;
  uint64_t asked_ms_ = 0;
  /// When MayRunAhead holds again: for small batches, and for large ones.
  std::array<uint64_t, 2> ahead_from_ms_ = {};
};

}  // namespace orrery
