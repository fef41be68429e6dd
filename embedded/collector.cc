#include "embedded/collector.h"

#include <utility>

#include "runtime/base/probe.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery::embedded {
namespace {

/// Of one write, and thus in memory.
constexpr size_t kPortionRows = 1000;
constexpr size_t kPortionBytes = size_t{4} << 20;

}  // namespace

Collector::Collector(Core& core, const CoreOptions& options)
    : core_(core), retention_(options.retention), pause_(options.collect_pause), syncs_(!options.sync) {
  fiber_ = core_.runtime().domain.Spawn("embedded collector", [this] { Run(); });
}

void Collector::Run() {
  Runtime& runtime = core_.runtime();
  while (true) {
    Status status = MindClock();
    runtime.scheduler.SleepFor(pause_);
    core_.RepairSmallFiles();
    if (status.ok()) status = RemoveExpired();
    if (status.ok()) status = RemoveOldVersions();
    if (status.ok() && syncs_) status = core_.Sync();
    if (!status.ok()) ORRERY_LOG(runtime.log, LogLevel::kWarn, "embedded", "nothing collected: {}", status.ToString());
  }
}

Status Collector::MindClock() {
  Runtime& runtime = core_.runtime();
  const Duration behind = core_.timeline()->ClockBehind(ReadClocks(runtime.clock));
  const bool told = std::exchange(clock_behind_, behind >= kClockBehindMin);
  if (!clock_behind_) return Status::Ok();
  if (!told) {
    ORRERY_LOG(runtime.log, LogLevel::kWarn, "embedded",
               "the clock of this machine is {} s behind the last timestamp: it was ahead before, or is wrong now. "
               "Until it has caught up, time goes on without it, and keys expire up to a seventh later",
               behind / seconds(1));
  }
  // The next open goes on from the last commit, and there may be no other: what has expired would be there again.
  return core_.Commit(Write{.seen = core_.Now()}).status();
}

Status Collector::Visit(ByteView kind, uint64_t last, uint64_t* next,
                        FunctionRef<Status(const MarkKeyParts& mark, Write& write)> visit) {
  while (true) {
    Write write{.seen = core_.Now()};
    const std::unique_ptr<EngineIterator> marks = write.seen.state->snapshot->NewIterator(
        {ColumnFamily::kMeta, MarkKey(kind, *next, ""), MarkKey(kind, last + 1, "")});
    size_t bytes = 0;
    for (marks->SeekToFirst(); marks->Valid(); marks->Next()) {
      if (write.useless.size() >= kPortionRows || bytes >= kPortionBytes) break;
      ORRERY_ASSIGN_OR_RETURN(const MarkKeyParts mark, ParseMarkKey(kind, marks->key()));
      const size_t changes = write.changes.size();
      ORRERY_RETURN_IF_ERROR(visit(mark, write));
      write.useless.emplace_back(ColumnFamily::kMeta, marks->key());
      if (write.changes.size() > changes) bytes += write.changes.back().before->size();
      *next = mark.when;
    }
    ORRERY_RETURN_IF_ERROR(marks->status());
    if (write.useless.empty()) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(core_.Commit(std::move(write)).status());
  }
}

Status Collector::RemoveExpired() {
  return Visit(kExpiryMarks, PhysicalMs(core_.Now().at), &next_expiry_, [&](const MarkKeyParts& mark, Write& write) {
    const Moment& now = write.seen;
    ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> bytes, now.state->snapshot->Get(ColumnFamily::kData, mark.key));
    if (!bytes) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(const Row row, DecodeRow(*bytes));
    if (!row.ExpiredAt(now.at)) return Status::Ok();  // Replaced since by one that lives longer.
    ORRERY_PROBE(core_.runtime().probes, "embedded.expired_removed");
    write.changes.push_back(
        {.key = Bytes(mark.key), .payload = std::nullopt, .before = std::move(bytes), .only_if_expired = true});
    return Status::Ok();
  });
}

Status Collector::RemoveOldVersions() {
  const uint64_t now_ms = PhysicalMs(core_.Now().at);
  const auto retention_ms = static_cast<uint64_t>(std::chrono::duration_cast<milliseconds>(retention_).count());
  if (now_ms <= retention_ms) return Status::Ok();
  const Timestamp kept_since = MakeTimestamp(now_ms - retention_ms, 0);
  return Visit(kReplacedMarks, kept_since.value(), &next_version_, [&](const MarkKeyParts& mark, Write& write) {
    ORRERY_PROBE(core_.runtime().probes, "embedded.version_removed");
    write.kept_since = kept_since;
    write.useless.emplace_back(ColumnFamily::kWrite, VersionKey(mark.key, Timestamp(mark.when)));
    return Status::Ok();
  });
}

}  // namespace orrery::embedded
