#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "runtime/audit_component.h"
#include "runtime/base/time.h"
#include "runtime/clock.h"
#include "runtime/log.h"

namespace orrery {

/// Logs slow requests, at most ten a second, and remembers the latest ones that it logged. Never suspends.
class SlowLog {
 public:
  struct Entry {
    Instant ended;
    Duration took;
    std::string request;
    std::string stages;
  };
  static constexpr size_t kRecentMax = 20;

  /// The references outlive it. A `threshold` of 0 logs nothing.
  SlowLog(Log& log, Clock& clock, Duration threshold) : log_(log), clock_(clock), threshold_(threshold) {}

  bool IsSlow(Duration took) const { return threshold_ > Duration(0) && took >= threshold_; }
  /// `request` says what was asked, `stages` where the time went.
  void Write(std::string_view request, Duration took, std::string_view stages) {
    constexpr uint32_t kLinesPerSecond = 10;
    ++count_;
    if (clock_.Now() >= second_ends_) {
      second_ends_ = clock_.Now() + seconds(1);
      lines_ = 0;
    }
    if (++lines_ > kLinesPerSecond) return;
    if (recent_.size() == kRecentMax) recent_.pop_front();
    recent_.push_back({clock_.Now(), took, std::string(request), std::string(stages)});
    ORRERY_LOG(log_, LogLevel::kWarn, kSlowComponent, "{} took {} ms: {}", request, took / milliseconds(1), stages);
  }
  /// Of all slow requests, logged or not.
  uint64_t count() const { return count_; }
  /// The oldest first.
  const std::deque<Entry>& recent() const { return recent_; }

 private:
  Log& log_;
  Clock& clock_;
  const Duration threshold_;
  Instant second_ends_ = Instant::Min();
  uint32_t lines_ = 0;
  uint64_t count_ = 0;
  std::deque<Entry> recent_;
};

}  // namespace orrery
