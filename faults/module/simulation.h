#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "client/blocking/cluster_client.h"
#include "runtime/base/status.h"

/// Your own workloads in Orrery's simulator (docs/simulate/modules.md). Link a shared library with Orrery::simulation,
/// and give it to `orrery-sim --load`.
///
/// All calls run on one thread, each on a fiber. A call that waits for the cluster or sleeps suspends its fiber, and
/// other steps run meanwhile. Take time and randomness only from the Step, and use no threads, sockets or files.
/// The end of a run unwinds waiting fibers with an exception that is no std::exception: `catch (...)` must rethrow it.
namespace orrery::simulation {

/// Of this interface. The simulator refuses a module that was built with another.
inline constexpr uint32_t kInterfaceVersion = 1;

/// Gives one call of a workload its client, time and randomness. It, its client, and that client's transactions and
/// feeds are valid only during the call.
class Step {
 public:
  virtual ~Step() = default;

  /// A client of the simulated cluster. Its timeout is the workload's `operation_timeout_seconds`. Its calls suspend.
  virtual const ClusterClient& client() const = 0;
  /// No other step of the workload has it, and shrinking keeps it. `id() % 1024` is the number of the step's client.
  /// 0 in SetUp and Check.
  virtual uint64_t id() const = 0;
  /// Uniform in [0, bound); any number if `bound` is 0. A step draws the same numbers whichever other steps run.
  virtual uint64_t Random(uint64_t bound) = 0;
  /// The simulated calendar time of this client's machine.
  virtual std::chrono::sys_time<std::chrono::nanoseconds> Now() = 0;
  /// Suspends for so much simulated time, at most a day.
  virtual void Sleep(std::chrono::nanoseconds span) = 0;
  /// Adds one line to the trace, which `explain` and `view` show. It does not affect the run.
  virtual void Note(std::string_view text) = 0;
  /// Fails the run, and returns. Only the first call counts. Failures are grouped by `invariant`, so it should be a
  /// fixed name such as "oversold"; characters other than letters, digits, "_" and "-" become "-".
  virtual void Fail(std::string_view invariant, std::string_view evidence) = 0;
};

/// The base class of a user's workload. One object serves all clients of a run, so it can remember their results. A
/// std::exception that leaves a call fails the run as the invariant "exception".
class Workload {
 public:
  using Step = simulation::Step;

  virtual ~Workload() = default;

  /// Prepares the data, before any step or fault. After an error it is called again.
  virtual Status SetUp(Step& /*step*/) { return Status::Ok(); }
  /// One operation of one client, while faults are active. An error is counted, and does not fail the run. Shrinking
  /// leaves steps out, so none may rely on an earlier one having run.
  virtual Status Run(Step& step) = 0;
  /// Checks the data once all steps have ended and the faults are healed. After an error it is called again.
  virtual Status Check(Step& step) = 0;
};

}  // namespace orrery::simulation

/// The entry point behind ORRERY_SIMULATION_WORKLOAD. The simulator owns what `make` returns. Its signature is the same
/// in every version.
extern "C" bool orrery_simulation_register(uint32_t version, const char* name, orrery::simulation::Workload* (*make)());

/// Makes `Class`, a Workload with a default constructor, known to scenarios as `name`. Use it outside of functions,
/// once for each workload of a module. A name has 1 to 32 lower-case letters, digits, "_" and "-", and begins with a
/// letter.
#define ORRERY_SIMULATION_WORKLOAD(name, Class)                                      \
  [[maybe_unused]] static const bool ORRERY_CONCAT_(orrery_workload_, __COUNTER__) = \
      orrery_simulation_register(::orrery::simulation::kInterfaceVersion, name,      \
                                 []() -> ::orrery::simulation::Workload* { return new (Class)(); })
