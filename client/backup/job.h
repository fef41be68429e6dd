#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "runtime/base/function_ref.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"

/// What backups, verifications and restores have in common.
namespace orrery::backup {

struct JobOptions {
  uint32_t concurrency = 4;                ///< Segments in work at a time; at least 1.
  uint64_t bytes_per_second = 0;           ///< Of uncompressed rows; 0: no limit.
  size_t segment_bytes = size_t{4} << 20;  ///< At most 8 MiB.
  size_t request_bytes = size_t{1} << 20;  ///< About so many travel in one request; at least 1.
  /// Told as work goes on. `total_bytes` is 0 where it is unknown. Must not suspend. May be empty.
  std::function<void(const char* stage, uint64_t done_bytes, uint64_t total_bytes)> progress = {};
  /// Asked between steps; true ends the job with kCancelled, ready to be resumed. Must not suspend. May be empty.
  std::function<bool()> is_interrupted = {};
};

/// Counts a stage's bytes, tells of them, and keeps them to the rate. Its arguments outlive it.
class Pace {
 public:
  Pace(Runtime& runtime, const JobOptions& options, const char* stage, uint64_t total_bytes);

  /// How much to move at once: less under a low rate, so that clients wait behind less.
  size_t request_bytes() const;
  /// Counts bytes that were moved, and waits until the rate allows more. kCancelled if interrupted. Suspends.
  Status Moved(uint64_t bytes);
  /// Counts bytes that need not be moved.
  void Skipped(uint64_t bytes);

 private:
  Runtime& runtime_;
  const JobOptions& options_;
  const char* stage_;
  uint64_t total_bytes_;
  uint64_t done_bytes_ = 0;
  Instant free_at_;
};

/// Calls `work` for 0 to count - 1, in that order, in up to `concurrency` fibers. After the first error, which it
/// returns, nothing new begins. Suspends.
Status ForEachIndex(Runtime& runtime, size_t count, size_t concurrency, FunctionRef<Status(size_t)> work);

/// The result of `blocking`, which runs away from the event loop. Suspends.
template <class Function>
auto OffLoop(Runtime& runtime, Function blocking) {
  std::optional<decltype(blocking())> result;
  runtime.offload.Run(Lane::kRead, [&] { result.emplace(blocking()); });
  ORRERY_ASSERT(result.has_value());
  return *std::move(result);  // NOLINT(bugprone-unchecked-optional-access): asserted.
}

/// Milliseconds since 1970 by this process's clock.
uint64_t WallMs(Runtime& runtime);

}  // namespace orrery::backup
