#pragma once

#include <cstdint>

#include "runtime/base/function_ref.h"

namespace orrery {

/// A queue of blocking jobs. Lanes run side by side. Except in kRead, the jobs of one run one at a time, in order.
enum class Lane : uint8_t {
  kCommit,      ///< Synced engine writes; the committer of storage/ is its only user.
  kRead,        ///< Cold reads, and large encodings. Several run at once, and they end in any order.
  kBackground,  ///< Snapshots, checkpoints, bulk loads, log truncation.
  kCompaction,  ///< Compactions that an operator asked for, which may take hours.
};
constexpr int kLaneCount = 4;

/// Takes blocking work off the event loop. Only storage/, runtime/ and api/protocol/grpc use it.
class Offload {
 public:
  virtual ~Offload() = default;

  /// Runs `job` away from the loop and returns when it has run. Suspends. The job must not touch fibers,
  /// the Network or anything the loop owns; what it captures stays alive until it has run, because this
  /// call is not cancellable: a fiber killed while it waits unwinds only after the job has either run
  /// to its end or been dropped unrun (a crash).
  virtual void Run(Lane lane, FunctionRef<void()> job) = 0;
};

}  // namespace orrery
