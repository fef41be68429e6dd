#pragma once

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/fiber/fiber.h"
#include "runtime/fiber/scheduler.h"

namespace orrery {

/// Breaks the duration of one request down by stage. While it lives, every ScopedStage on the same fiber adds to it.
/// Never suspends.
class StageTimes {
 public:
  /// Requires: a fiber, on which it is also destroyed.
  explicit StageTimes(Scheduler& scheduler)
      : scheduler_(scheduler),
        fiber_(*Fiber::Current()),
        outer_(std::exchange(fiber_.scopes_.stage_times, this)),
        began_(scheduler.now()) {}
  ~StageTimes() { fiber_.scopes_.stage_times = outer_; }
  StageTimes(const StageTimes&) = delete;
  StageTimes& operator=(const StageTimes&) = delete;

  Duration total() const { return scheduler_.now() - began_; }
  /// "latch 12 ms, raft 900 ms, other 3 ms".
  std::string ToString() const {
    std::string text;
    Duration rest = total();
    for (const auto& [name, time] : stages_) {
      if (name.empty()) break;
      text += fmt::format("{} {} ms, ", name, time / milliseconds(1));
      rest -= time;
    }
    return text + fmt::format("other {} ms", rest / milliseconds(1));
  }

 private:
  friend class ScopedStage;

  static StageTimes* Current() { return Fiber::Current() == nullptr ? nullptr : Fiber::Current()->scopes_.stage_times; }
  void Add(std::string_view name, Duration time) {
    const auto fits = [name](const auto& stage) { return stage.first.empty() || stage.first == name; };
    const auto stage = std::ranges::find_if(stages_, fits);
    if (stage != stages_.end()) *stage = {name, stage->second + time};
  }

  Scheduler& scheduler_;
  Fiber& fiber_;
  StageTimes* const outer_;
  const Instant began_;
  bool in_stage_ = false;
  std::array<std::pair<std::string_view, Duration>, 8> stages_{};
};

/// Counts its lifetime as a stage of the fiber's StageTimes, if there is one. If stages nest, only the outer one
/// counts.
class ScopedStage {
 public:
  /// `name` is a string literal.
  explicit ScopedStage(std::string_view name) : times_(StageTimes::Current()), name_(name) {
    if (times_ != nullptr && std::exchange(times_->in_stage_, true)) times_ = nullptr;
    if (times_ != nullptr) began_ = times_->scheduler_.now();
  }
  ~ScopedStage() {
    if (times_ == nullptr) return;
    times_->in_stage_ = false;
    times_->Add(name_, times_->scheduler_.now() - began_);
  }
  ScopedStage(const ScopedStage&) = delete;
  ScopedStage& operator=(const ScopedStage&) = delete;

 private:
  StageTimes* times_;
  std::string_view name_;
  Instant began_;
};

/// Calls `work` as a stage, and returns what it returns.
template <class Work>
auto InStage(std::string_view name, Work&& work) {
  const ScopedStage stage(name);
  return std::forward<Work>(work)();
}

}  // namespace orrery
