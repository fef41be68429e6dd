#pragma once

#include "client/backup/job.h"
#include "workloads/boundaries.h"

namespace orrery {

/// Draws the concurrency and the sizes of a backup job. Most are a few rows of `row_bytes`, so that a job has many
/// steps, and some are at the limits of backup::JobOptions and of the command line. Does not suspend.
inline void DrawJobSizes(Random& random, Probes& probes, size_t row_bytes, uint64_t request_rows_max,
                         backup::JobOptions& job) {
  Boundaries boundaries(random, &probes);
  job.concurrency = boundaries.NumberOr<uint32_t>(static_cast<uint32_t>(1 + random.Below(3)), 1, 32);
  job.segment_bytes = boundaries.NumberOr<size_t>((1 + random.Below(8)) * row_bytes, 1, size_t{8} << 20);
  job.request_bytes = boundaries.NumberOr<size_t>((1 + random.Skewed(request_rows_max)) * row_bytes, 1);
  job.bytes_per_second = boundaries.NumberOr<uint64_t>(0, UINT32_MAX);
}

}  // namespace orrery
