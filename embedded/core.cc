#include "embedded/core.h"

#include <utility>

#include "embedded/collector.h"
#include "embedded/families.h"
#include "embedded/folder.h"
#include "embedded/layout.h"
#include "runtime/clock.h"
#include "runtime/disk.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/long_work.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"
#include "storage/engine_metrics.h"
#include "storage/guarded_disk.h"
#include "storage/rocks/rocks_engine.h"

namespace orrery::embedded {
namespace {

/// Stored as "from when on all versions are there" where none is kept.
constexpr Timestamp kNoneKept{UINT64_MAX};
/// How long the collector's commit that tells the time may take.
constexpr Duration kCommitPatience = seconds(1);

/// Zero if there is none.
Result<Timestamp> ReadTimestamp(Engine& engine, ByteView key) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> bytes, engine.Get(ColumnFamily::kMeta, key));
  return bytes ? DecodeTimestamp(*bytes) : Result<Timestamp>(Timestamp());
}

}  // namespace

Status CoreOptions::Validate() const {
  ORRERY_RETURN_IF_ERROR(engine.Validate());
  if (retention < Duration::zero()) return Status(StatusCode::kInvalidArgument, "retention is negative");
  if (collect_pause <= Duration::zero()) return Status(StatusCode::kInvalidArgument, "collect_pause is not positive");
  return Status::Ok();
}

Core::Core(Runtime& runtime, const CoreOptions& options, std::unique_ptr<GuardedDisk> disk,
           std::shared_ptr<Engine> engine)
    : runtime_(runtime), options_(options), disk_(std::move(disk)), engine_(std::move(engine)) {}

Core::~Core() = default;

Result<std::unique_ptr<Core>> Core::Open(Runtime& runtime, const CoreOptions& options, std::shared_ptr<void> world) {
  ORRERY_RETURN_IF_ERROR(options.Validate());
  auto disk = std::make_unique<GuardedDisk>(runtime.disk);
  Status claimed;
  const uint64_t incarnation = runtime.random.Split("incarnation").NextU64() | 1;
  runtime.offload.Run(Lane::kBackground, [&] { claimed = ClaimFolder(*disk, options.create, incarnation); });
  ORRERY_RETURN_IF_ERROR(claimed);
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<Engine> engine, OpenRocksEngine(runtime, options.engine));
  std::unique_ptr<Core> core(new Core(runtime, options, std::move(disk), std::move(engine)));
  core->RepairSmallFiles();  // Takes the copies.
  ORRERY_RETURN_IF_ERROR(core->Start(std::move(world)));
  return core;
}

Status Core::Start(std::shared_ptr<void> world) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp newest, ReadTimestamp(*engine_, kNewestKey));
  ORRERY_ASSIGN_OR_RETURN(Timestamp kept_since, ReadTimestamp(*engine_, kKeptSinceKey));
  timeline_ = std::make_shared<Timeline>(newest, options_.collect_pause + kCommitPatience, ReadClocks(runtime_.clock));
  committer_.emplace(runtime_, *engine_, CommitterOptions());
  const bool keeps = options_.retention > Duration::zero();
  // Where none was kept, or nothing was written, all that there was before now is gone.
  const Timestamp stored = kept_since;
  if (!keeps) kept_since = kNoneKept;
  if (keeps && (kept_since == kNoneKept || kept_since == Timestamp())) kept_since = newest.Next();
  if (kept_since != stored) {
    WriteBatch batch;
    batch.Put(ColumnFamily::kMeta, kKeptSinceKey, EncodeTimestamp(kept_since));
    ORRERY_RETURN_IF_ERROR(committer_->Commit(batch, Durability::kSync));
  }
  writer_.emplace(runtime_, engine_, std::move(world), *committer_, *timeline_,
                  WriterOptions{.sync = options_.sync, .keeps_versions = keeps, .kept_since = kept_since});
  collector_ = std::make_unique<Collector>(*this, options_);
  return Status::Ok();
}

Status LookBehind(EngineReader& reader, Write& write) {
  for (Change& change : write.changes) {
    ORRERY_ASSIGN_OR_RETURN(change.before, reader.Get(ColumnFamily::kData, change.key));
    YieldAfterWork(2 * WorkOfBytes(change.before ? change.before->size() : 0));
  }
  return Status::Ok();
}

Status Core::Compact() {
  const Status status =
      engine_->Compact([this](uint64_t bytes) { return runtime_.disk.FreeBytes().value_or(UINT64_MAX) / 2 > bytes; });
  return status.code() == StatusCode::kCancelled ? Status(StatusCode::kNoSpace, "the disk lacks room for a compaction")
                                                 : status;
}

void Core::RepairSmallFiles() {
  disk_->Repair(runtime_).IgnoreError();  // It is logged, and tried again by the next call.
}

Status Core::RaiseFormat() {
  Status raised;
  runtime_.offload.Run(Lane::kBackground, [&] { raised = RaiseFolderFormat(*disk_, kReservedFormat); });
  return raised;
}

void Core::WriteMetrics(MetricsText& text) {
  WriteEngineMetrics(*engine_, text);
}

Moment Core::Now() {
  return timeline_->Now(ReadClocks(runtime_.clock));
}

Result<Timestamp> Core::Commit(Write write) {
  if (writer_->keeps_versions()) ORRERY_RETURN_IF_ERROR(LookBehind(*write.seen.state->snapshot, write));
  // Shared, because this fiber may be killed while it waits.
  auto promise = std::make_shared<Promise<Timestamp>>();
  Future<Timestamp> answer = promise->GetFuture();
  Submit(std::move(write), [promise](const Result<Timestamp>& outcome) { promise->Set(outcome); });
  return answer.Get();
}

Result<Moment> AsOf(Moment now, Timestamp at) {
  if (at > now.at) {
    return Status(StatusCode::kInvalidArgument,
                  "timestamp " + ToString(at) + " has not come yet, it is " + ToString(now.at));
  }
  if (at < now.state->kept_since) {
    return Status(StatusCode::kInvalidArgument, "versions as of timestamp " + ToString(at) +
                                                    " are not kept any more, only those since " +
                                                    ToString(now.state->kept_since));
  }
  now.at = at;
  return now;
}

}  // namespace orrery::embedded
