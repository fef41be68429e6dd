#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "runtime/base/function_ref.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"

/// The options that backups, verifications and restores have in common.
namespace orrery::backup {

struct JobOptions {
  uint32_t concurrency = 4;                ///< The number of segments processed at a time; at least 1.
  uint64_t bytes_per_second = 0;           ///< The rate limit for uncompressed rows; 0 means no limit.
  size_t segment_bytes = size_t{4} << 20;  ///< The target size of a segment's rows; at most 8 MiB.
  size_t request_bytes = size_t{1} << 20;  ///< The approximate size of the rows in one request; at least 1.
  /// Called as the work progresses. `total_bytes` is 0 if it is unknown. Must not suspend. May be empty.
  std::function<void(const char* stage, uint64_t done_bytes, uint64_t total_bytes)> progress = {};
  /// Polled between steps. If it returns true, the job ends with kCancelled and can be resumed. Must not suspend. May
  /// be empty.
  std::function<bool()> is_interrupted = {};
};

/// Counts the bytes of one stage of a job, reports its progress, and enforces the rate limit. The constructor's
/// arguments must outlive it.
class Pace {
 public:
  Pace(Runtime& runtime, const JobOptions& options, const char* stage, uint64_t total_bytes);

  /// The size of one request. It is smaller under a low rate limit, so that each request delays clients less.
  size_t request_bytes() const;
  /// Counts bytes that were moved, and waits until the rate allows more. kCancelled if interrupted. Suspends.
  Status Moved(uint64_t bytes);
  /// Counts bytes that need not be moved.
  void Skipped(uint64_t bytes);
  /// Takes back bytes that were counted, because they must be moved again.
  void Lost(uint64_t bytes) { done_bytes_ -= bytes; }

 private:
  Runtime& runtime_;
  const JobOptions& options_;
  const char* stage_;
  uint64_t total_bytes_;
  uint64_t done_bytes_ = 0;
  Instant free_at_;
};

/// Calls `work` for 0 to count - 1, in that order, in up to `concurrency` fibers. Returns the first error, after which
/// no further call begins. Suspends.
Status ForEachIndex(Runtime& runtime, size_t count, size_t concurrency, FunctionRef<Status(size_t)> work);

/// Runs `blocking` off the event loop, and returns its result. Suspends.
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
