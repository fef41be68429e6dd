#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "runtime/base/time.h"
#include "runtime/offload.h"
#include "sim/fingerprint.h"

namespace orrery {
struct Runtime;
}  // namespace orrery

namespace orrery::sim {

class NodeBoot;
class SimNode;
class WorldCore;

/// Offload of one boot. Each lane is a queue, Lane::kRead several; the job at its head has a seeded instant at which it
/// takes effect (it runs, whole, on the main stack), then keeps the lane busy for as long as its disk operations took,
/// then the loop is told. So a crash may fall before the effect, between effect and report, or, by a disk that freezes
/// at its k-th operation, inside. A stuck disk and a paused process park the lane.
class SimOffload final : public Offload {
 public:
  SimOffload(WorldCore& core, SimNode& node, const Actor& boot_actor);
  ~SimOffload() override;

  void Run(Lane lane, FunctionRef<void()> job) override;

  /// Drops everything that has not taken effect.
  void Fence();
  /// Lets parked lanes go on.
  void Unpark();
  void DelayNextJob(Lane lane, Duration span);
  /// Takes back every DelayNextJob: a job that waits begins now, and no later one waits.
  void EndDelays();
  /// A job that was told to begin later has not begun, or none has come that could.
  bool Delayed() const;
  /// Nothing queued or under way.
  bool Idle() const;

 private:
  struct Job;
  class LaneQueue;

  size_t QueueFor(Lane lane);
  void Withdraw(const std::shared_ptr<Job>& job);

  WorldCore& core_;
  SimNode& node_;
  bool fenced_ = false;
  std::vector<std::unique_ptr<LaneQueue>> lanes_;  ///< By Lane, and then the further ones of Lane::kRead.
  uint64_t reads_ = 0;
};

std::string_view LaneName(Lane lane);

/// Takes back every World::DelayNextJob of a process. `runtime` is a result of World::RuntimeOf. Between events only.
void EndJobDelays(Runtime& runtime);

}  // namespace orrery::sim
