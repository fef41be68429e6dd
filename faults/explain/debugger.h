#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/status.h"
#include "sim/event_log.h"

namespace orrery::faults {

/// The value of --break-at that stops at the violation instead of at a numbered event.
inline constexpr std::string_view kBreakAtViolation = "violation";
/// Why `text` is no argument of --break-at; empty if it is one.
std::string CheckBreakAt(const std::string& text);

/// Stops the process in its debugger when one event is recorded, which is before the event is handled.
class BreakAtEvent final : public sim::EventSink {
 public:
  /// `event` counts from 1, as in traces. `next` gets all events; it may be null, else it outlives this.
  BreakAtEvent(uint64_t event, sim::EventSink* next) : event_(event), next_(next) {}

  void Append(const sim::EventRecord& event, const sim::Actor& actor) override;
  void Flush() override;
  /// kNotFound if the run has ended before the event.
  Status CheckReached() const;

 private:
  uint64_t event_;
  uint64_t seen_ = 0;
  sim::EventSink* next_;
};

/// Returns Ok if a debugger is attached. Otherwise replaces this process by gdb, which runs the same command line
/// and knows the command `fibers`; kNotFound if there is no gdb. `at_violation`: it stops in orrery_violation.
Status EnsureDebugger(bool at_violation);

/// Replaces this process by `command`, which is looked for in PATH. Returns only if that fails.
Status ReplaceProcess(std::vector<std::string> command);

}  // namespace orrery::faults
