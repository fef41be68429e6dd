#pragma once

#include <string>
#include "runtime/base/memory_account.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery {

class MetricsText;

/// Zeros where the host does not measure them.
struct ProcessUsage {
  Duration cpu{};  ///< Of all threads, since the start.
  uint64_t resident_bytes = 0;
  Duration kernel_cpu{};  ///< The part of `cpu` that was spent in the kernel.
};

/// How the cores that a process may use were used. Zeros where the host does not measure that.
struct CoreUsage {
  uint32_t cores = 0;
  Duration loop{};  ///< How long the event loop has not been waiting for work, since its start.
  Duration idle{};  ///< The sum of the cores' idle times, since a fixed moment.
};

/// The end of a node by its own decision: a write error, corruption, a finished shutdown.
class Process {
 public:
  virtual ~Process() = default;

  /// Ends this boot. From this call on nothing the node does has an outside effect: messages are
  /// dropped, the disk refuses writes. Returns to the caller, which should return too; fibers are
  /// unwound soon after. The first reason counts. Ok means a graceful stop. Does not suspend; may be
  /// called from an Offload job.
  virtual void Exit(Status reason) = 0;

  /// Adds what the host measures about this process, if anything. Call it on the event loop; does not suspend.
  virtual void WriteMetrics(MetricsText& /*text*/) const {}
  /// For display only. Call it on the event loop; does not suspend.
  virtual ProcessUsage Usage() { return {}; }
  /// Call it on the event loop, and only every few seconds, because it reads files of the kernel. Does not suspend.
  virtual CoreUsage Cores() { return {}; }

  /// Begins to sample the CPU time of all threads. kBusy: a profile is being taken. kUnavailable: the host cannot.
  /// Does not suspend.
  virtual Status BeginCpuProfile() { return Status(StatusCode::kUnavailable, "this process cannot be profiled"); }
  /// The samples, in a format that pprof reads. Requires: BeginCpuProfile succeeded. Does not suspend.
  virtual std::string EndCpuProfile() { return ""; }
  /// Samples of the memory that is allocated now, in a format that pprof reads. kUnavailable: none are taken. Does not
  /// suspend.
  virtual Result<std::string> HeapProfile() {
    return Status(StatusCode::kUnavailable, "this process cannot be profiled");
  }

  /// Use it on the event loop. The resident size of a simulated process is what the world sets.
  MemoryAccount& memory() { return memory_; }

 protected:
  /// `resident` is that of MemoryAccount.
  explicit Process(std::function<size_t()> resident = nullptr) : memory_(std::move(resident)) {}

 private:
  MemoryAccount memory_;
};

}  // namespace orrery
