#include "faults/serve/live_program.h"

#include <fmt/core.h>

#include <chrono>
#include <cstdio>
#include <utility>

namespace orrery::faults {
namespace {

constexpr uint64_t kTicksPerExitCheck = 16;
/// Ctrl-C reaches the command too, which may still need the cluster to clean up.
constexpr Duration kInterruptGrace = seconds(2);

Duration RealMonotonicTime() {
  return std::chrono::steady_clock::now().time_since_epoch();  // lint: allow(clock) paces the run, outside every node
}

}  // namespace

LiveProgram::LiveProgram(Loopback loopback, RecordingWriter& recording, std::vector<std::string> command,
                         std::vector<std::string> environment)
    : loopback_(std::move(loopback)),
      recording_(recording),
      command_(std::move(command)),
      environment_(std::move(environment)) {}

bool LiveProgram::Exchange(uint64_t tick, const std::vector<ClusterOutput>& output, std::vector<ProgramInput>& input) {
  if (tick == 0) Begin();
  if (HasEnded(tick)) {
    Stop();
    return false;
  }
  WaitFor(tick);
  for (const ClusterOutput& each : output) loopback_.Deliver(each);
  loopback_.Poll(input);
  if (!input.empty()) recording_.Append(EncodeTick(tick, input));
  last_tick_ = tick + 1;
  return true;
}

void LiveProgram::Stop() {
  process_.Stop();
  loopback_.Close();
}

void LiveProgram::Begin() {
  if (command_.empty()) {
    for (const std::string& variable : environment_) fmt::print("export {}\n", variable);
    (void)std::fflush(stdout);
    fmt::print(stderr, "orrery-sim: serving until Ctrl-C\n");
  } else if (!interrupts_.interrupted()) {
    start_error_ = process_.Start(command_, environment_);
  }
  began_ = RealMonotonicTime();
}

void LiveProgram::WaitFor(uint64_t tick) {
  const Duration wait = pacer_.WaitBefore(tick, RealMonotonicTime() - began_);
  if (wait > Duration(0)) SleepRealTime(wait);
  if (pacer_.slip() < next_warning_) return;
  next_warning_ = pacer_.slip() * 4;
  fmt::print(stderr, "orrery-sim: the simulation cannot keep up; the cluster's clocks are {} s behind real time\n",
             pacer_.slip() / seconds(1));
}

bool LiveProgram::HasEnded(uint64_t tick) {
  if (!recording_.status().ok()) return true;
  if (command_.empty()) return interrupts_.interrupted();
  if (tick % kTicksPerExitCheck != 0) return false;
  if (!interrupted_at_ && interrupts_.interrupted()) interrupted_at_ = RealMonotonicTime();
  return !process_.Running() || (interrupted_at_ && RealMonotonicTime() - *interrupted_at_ > kInterruptGrace);
}

}  // namespace orrery::faults
