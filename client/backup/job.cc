#include "client/backup/job.h"

#include <algorithm>

#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"

namespace orrery::backup {
namespace {

/// Under a rate, a request carries at most this share of a second's bytes.
constexpr uint64_t kRequestsPerSecondMin = 200;
constexpr size_t kPacedRequestBytesMin = size_t{16} << 10;
constexpr Duration kInterruptPoll = milliseconds(100);

}  // namespace

Pace::Pace(Runtime& runtime, const JobOptions& options, const char* stage, uint64_t total_bytes)
    : runtime_(runtime), options_(options), stage_(stage), total_bytes_(total_bytes), free_at_(runtime.clock.Now()) {}

size_t Pace::request_bytes() const {
  if (options_.bytes_per_second == 0) return options_.request_bytes;
  return std::min(options_.request_bytes,
                  std::max<size_t>(options_.bytes_per_second / kRequestsPerSecondMin, kPacedRequestBytesMin));
}

Status Pace::Moved(uint64_t bytes) {
  Skipped(bytes);
  if (options_.bytes_per_second != 0) {
    const auto cost = microseconds(bytes * 1'000'000 / options_.bytes_per_second);
    // Time that was not used is not saved up for a burst.
    free_at_ = std::max(free_at_, runtime_.clock.Now() - cost) + cost;
  }
  const Instant until = free_at_;
  while (!options_.is_interrupted || !options_.is_interrupted()) {
    const Instant now = runtime_.clock.Now();
    if (now >= until) return Status::Ok();
    runtime_.scheduler.SleepUntil(std::min(until, now + kInterruptPoll));
  }
  return {StatusCode::kCancelled, "interrupted"};
}

void Pace::Skipped(uint64_t bytes) {
  done_bytes_ += bytes;
  if (options_.progress) options_.progress(stage_, done_bytes_, total_bytes_);
}

Status ForEachIndex(Runtime& runtime, size_t count, size_t concurrency, FunctionRef<Status(size_t)> work) {
  size_t next = 0;
  Status first_error;
  TaskGroup workers(runtime.domain, "backup work", concurrency);
  for (size_t worker = 0; worker < std::min(count, concurrency); ++worker) {
    workers.Spawn({"worker", worker}, [&] {
      while (next < count && first_error.ok()) {
        const Status status = work(next++);
        if (first_error.ok()) first_error = status;
      }
    });
  }
  workers.JoinAll();
  return first_error;
}

uint64_t WallMs(Runtime& runtime) {
  return static_cast<uint64_t>(std::max<int64_t>(runtime.clock.WallNow().nanos, 0)) / 1'000'000;
}

}  // namespace orrery::backup
