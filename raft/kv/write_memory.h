#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "api/write_id.h"
#include "runtime/base/bytes.h"

namespace orrery {

/// What a region knows of past writes, so that none takes effect twice, and its clock. Part of its replicated state: a
/// function of the log. A split copies it. Pure; never suspends.
///
/// The clock is the newest time of the placement driver in the region's log. Sessions that were opened more than ten
/// minutes before it are forgotten, with all their numbers, and refused.
class WriteMemory {
 public:
  static constexpr uint64_t kPatienceMs = 10 * 60 * 1000;
  static constexpr size_t kSessionsMax = 65536;

  enum class Verdict : uint8_t {
    kNew,               ///< Has had no effect, and may have one.
    kTookEffect,        ///< Took effect before.
    kComparisonFailed,  ///< Its comparison failed before: it never takes effect.
    kNumberForgotten,   ///< Below the lowest unanswered number that its session has named: outcome unknown.
    kSessionForgotten,  ///< Of a session that is too old: outcome unknown.
    kTooManySessions,   ///< Has had no effect, and cannot be remembered now.
  };

  /// Whether a write of this name may take effect. Requires: id.named() and CheckWriteId(id) holds, here and below.
  Verdict Judge(const WriteId& id) const;
  /// The same; a new write is remembered, and its session forgets all numbers below id.lowest_unanswered.
  Verdict Admit(const WriteId& id, bool comparison_failed);
  /// The write certainly had no effect: the next one of this name is new. (What it made its session forget stays
  /// forgotten.)
  void TakeBack(const WriteId& id);

  /// Milliseconds since 1970; 0: there was no timestamp yet.
  uint64_t clock_ms() const { return clock_ms_; }
  /// False if the clock shows `ms` already, or more: it never goes back.
  bool MoveClock(uint64_t ms);
  /// Adds what another region remembers, and takes the later clock.
  void Absorb(const WriteMemory& other);

  size_t sessions() const { return sessions_.size(); }

  /// The canonical encoding: equal memories give equal bytes.
  void EncodeTo(Encoder& encoder) const;
  /// Replaces the memory. kCorruption if malformed. Reads to the decoder's end.
  Status DecodeFrom(Decoder& decoder);

 private:
  /// Numbers as `number * 2 + comparison_failed`, ascending: at most kSessionWindow, none below `lowest`.
  struct Session {
    uint64_t lowest = 0;
    std::vector<uint64_t> numbers;

    std::vector<uint64_t>::const_iterator Find(uint64_t number) const;
    Verdict Judge(uint64_t number) const;
    void ForgetBelow(uint64_t number);
  };

  bool TooOld(const WriteSession& session) const {
    return clock_ms_ > kPatienceMs && session.opened_ms < clock_ms_ - kPatienceMs;
  }

  uint64_t clock_ms_ = 0;
  std::map<WriteSession, Session> sessions_;
};

/// What a stretch of the log changed in a WriteMemory, as bytes: stored with the effects, it makes the memory as
/// durable as they are, at a few bytes per write.
///
///   journal := { clock:u8 ms:varint | write:u8 [opened_ms:varint random:u64] number:varint ahead:varint }
class WriteJournal {
 public:
  /// `memory` has just admitted it as new.
  void AddWrite(const WriteId& id, bool comparison_failed);
  void AddClock(uint64_t ms);

  bool empty() const { return bytes_.empty(); }
  const Bytes& bytes() const { return bytes_; }
  void Clear();

  /// Makes the same changes again. kCorruption if malformed. Requires: `memory` is as it was when the journal was
  /// begun.
  static Status Replay(ByteView journal, WriteMemory& memory);

 private:
  Bytes bytes_;
  WriteSession last_;  ///< Of the last write in bytes_: the next one of the same session does not name it again.
};

}  // namespace orrery
