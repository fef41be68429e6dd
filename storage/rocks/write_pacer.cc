#include "storage/rocks/write_pacer.h"

#include <rocksdb/file_system.h>
#include <rocksdb/system_clock.h>

#include <algorithm>
#include <utility>

#include "storage/rocks/file_system_env.h"

namespace orrery {
namespace {

/// The backlog is measured anew after each step.
constexpr uint64_t kPacedStepBytes = uint64_t{256} << 10;
constexpr uint64_t kCalmStepMicros = kPacedStepBytes * 1'000'000 / WritePacer::kCalmBytesPerSecond;
/// Time that was not used is made up for up to this much, so that small flushes never pause.
constexpr uint64_t kPacingCreditMicros = 4 * kCalmStepMicros;
/// A smaller buffer could fill up within one pause.
constexpr uint64_t kPacedBufferBytesMin = uint64_t{8} << 20;
/// Pacing ends when so many times the first level wait for compaction, or half of where writes are throttled.
constexpr uint64_t kPacedBacklogLevels = 64;
constexpr uint64_t kPacedBacklogBytesMax = uint64_t{16} << 30;

/// How much of the way from `calm` to `urgent` `value` has gone. 100 if there is no way between them.
uint64_t PercentOfWay(uint64_t value, uint64_t calm, uint64_t urgent) {
  if (value >= urgent || urgent <= calm) return 100;
  return value <= calm ? 0 : (value - calm) * 100 / (urgent - calm);
}

class PacedFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  PacedFile(std::unique_ptr<rocksdb::FSWritableFile>&& file, WritePacer& pacer, rocksdb::SystemClock& clock)
      : FSWritableFileOwnerWrapper(std::move(file)), pacer_(pacer), clock_(clock) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    pacer_.Pace(data.size(), clock_);
    return target()->Append(data, options, debug);
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/, rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

 private:
  WritePacer& pacer_;
  rocksdb::SystemClock& clock_;
};

class PacedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  PacedFileSystem(rocksdb::Env& base, WritePacer& pacer, const std::string& folder)
      : FileSystemWrapper(base.GetFileSystem()), pacer_(pacer), clock_(base.GetSystemClock()), prefix_(folder + "/") {}

  const char* Name() const override { return "OrreryWritePacer"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    const bool is_paced = path.starts_with(prefix_) && (path.ends_with(".sst") || path.ends_with(".blob"));
    if (status.ok() && is_paced) *file = std::make_unique<PacedFile>(std::move(*file), pacer_, *clock_);
    return status;
  }

 private:
  WritePacer& pacer_;
  const std::shared_ptr<rocksdb::SystemClock> clock_;
  const std::string prefix_;
};

}  // namespace

std::unique_ptr<rocksdb::Env> WritePacer::Wrap(rocksdb::Env* base, const std::string& folder) {
  return std::make_unique<FileSystemEnv>(base, std::make_shared<PacedFileSystem>(*base, *this, folder));
}

void WritePacer::Start(std::function<Load()> measure) {
  const std::lock_guard lock(mutex_);
  if (options_.write_buffer_bytes >= kPacedBufferBytesMin) measure_ = std::move(measure);
}

void WritePacer::Stop() {
  const std::lock_guard lock(mutex_);
  measure_ = nullptr;
}

void WritePacer::Pace(size_t bytes, rocksdb::SystemClock& clock) {
  const uint64_t before = written_bytes_.fetch_add(bytes);
  for (uint64_t step = before / kPacedStepBytes; step < (before + bytes) / kPacedStepBytes; ++step) {
    const uint64_t pause = ReserveStep(clock);
    if (pause == 0) continue;
    paused_micros_ += pause;
    clock.SleepForMicroseconds(static_cast<int>(pause));
  }
}

/// A store throttles writes from two full buffers on, and from half of the level-0 files that stop them.
uint64_t WritePacer::UrgencyPercent(const Load& load) const {
  if (load.backlog.unflushed_buffers > 1) return 100;
  const auto files_calm = static_cast<uint64_t>(options_.level0_compaction_files);
  const auto files_throttled = static_cast<uint64_t>(options_.level0_stop_files - 1) / 2;
  const uint64_t bytes_urgent = std::min(options_.level_base_bytes * kPacedBacklogLevels, kPacedBacklogBytesMax);
  return std::max({PercentOfWay(load.refilled_bytes, 0, options_.write_buffer_bytes / 2),
                   PercentOfWay(load.backlog.level0_files, files_calm, (files_calm + 3 * files_throttled) / 4),
                   PercentOfWay(load.backlog.compaction_bytes, 0, bytes_urgent)});
}

uint64_t WritePacer::ReserveStep(rocksdb::SystemClock& clock) {
  const std::lock_guard lock(mutex_);
  const uint64_t urgency = measure_ && hurries_ == 0 ? UrgencyPercent(measure_()) : 100;
  if (urgency == 100) return 0;
  const uint64_t now = clock.NowNanos() / 1000;  // NowMicros is the calendar's time, which may step.
  next_turn_micros_ = std::max(next_turn_micros_, now - std::min(now, kPacingCreditMicros));
  next_turn_micros_ += kCalmStepMicros * (100 - urgency) / 100;
  return next_turn_micros_ - std::min(next_turn_micros_, now);
}

int StaggeredCompactionFiles(const EngineOptions& options, uint64_t store) {
  constexpr int kFilesMax = 64;
  const int files = options.level0_compaction_files;
  const auto quarters = static_cast<int>((store + 2) % 3);
  // It stays clear of the number from which writes are throttled.
  const int most = std::max(files, std::min(options.level0_stop_files / 4, kFilesMax));
  return std::min(files + files * quarters / 4, most);
}

}  // namespace orrery
