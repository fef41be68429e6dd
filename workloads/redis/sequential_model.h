#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// Checks the operations of several clients on a few strings against a model of Redis that runs one command at a time.
/// It covers their replies, the times that they received, the expiry of keys, and the order of their messages. Nothing
/// here suspends.
namespace orrery {

inline constexpr size_t kSequentialKeys = 3;
inline constexpr size_t kSequentialStepsMax = 32;
/// An expiry, in milliseconds since 1970, that no run reaches.
inline constexpr uint64_t kSequentialFarMs = uint64_t{1} << 43;

/// One command, EXEC or script that may have taken effect.
struct SequentialStep {
  enum class Kind : uint8_t {
    kRead,       ///< Of `keys`; replies with their values.
    kSet,        ///< keys[0] becomes `number`, and expires at `expires_ms` unless that is 0.
    kIncrement,  ///< Of keys[0]; replies with its new value.
    kRenew,      ///< keys[0] expires at kSequentialFarMs; replies with 1 if it exists, else with 0.
    /// Replies with the value of keys[0] and the time, sets keys[1] to `number`, and publishes.
    kPass,
  };
  Kind kind = Kind::kRead;
  std::vector<size_t> keys = {};  ///< Below kSequentialKeys.
  int64_t number = 0;
  uint64_t expires_ms = 0;

  bool spans_regions = false;  ///< Its keys do, so it runs at another store than some writers of the same keys.

  uint32_t after = 0;          ///< As bits: the steps that were answered before it was sent.
  uint64_t not_before_ms = 0;  ///< The latest time that anybody had been told by then.
  bool answered = false;       ///< Else it may take effect at any later time, or never.
  std::vector<std::optional<int64_t>> reply = {};
  uint64_t time_us = 0;                ///< Of kPass, if it was answered.
  std::optional<size_t> message = {};  ///< Its place among those that the subscriber received.

  std::string ToString() const;
};

/// Empty if some order of the steps explains all of them; else the steps, for a report. Among steps that write a common
/// key, times never fall. If `exact`, they rise among those within one region, whose messages are in that order too.
/// Requires: at most kSequentialStepsMax steps.
std::string JudgeSequential(const std::vector<SequentialStep>& steps, bool exact);

}  // namespace orrery
