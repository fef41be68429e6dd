#include "server/store/raw/expiry_sweeper.h"

#include "api/keys.h"
#include "raft/region/store.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/raw/await_done.h"

namespace orrery {
namespace {

constexpr Duration kLookEvery = seconds(5);
/// Between two regions: after a start a store sweeps all that it leads, and clients come first.
constexpr Duration kPause = seconds(1);
/// Rows that expire one after the other are removed together.
constexpr uint64_t kPatienceS = 60;
constexpr TunableSize kPortionRows("size.server.raw.expired_rows", 1024);

/// Everything whose key begins with the raw mode.
constexpr ByteView kFirstRow = "r";
constexpr ByteView kEndRow = "s";

}  // namespace

void ExpirySweeper::Start() {
  sweeping_ = parts_.runtime.domain.Spawn("expiry sweeper", [this] { Run(); });
}

void ExpirySweeper::Run() {
  while (true) {
    parts_.runtime.scheduler.SleepFor(kLookEvery);
    for (const RegionId region : parts_.raw.Led()) {
      if (!IsDue(region)) continue;
      const Status swept = Sweep(region);
      if (!swept.ok()) {
        // Mostly another store leads by now, and sweeps.
        ORRERY_LOG(parts_.runtime.log, LogLevel::kDebug, "raw", "cannot remove expired keys of region {}: {}",
                   region.value(), swept.ToString());
        if (const Result<RegionWrites*> writes = parts_.raw.Find(region); writes.ok()) writes.value()->NoteExpiry(0);
      }
      parts_.runtime.scheduler.SleepFor(kPause);
    }
  }
}

bool ExpirySweeper::IsDue(RegionId region) const {
  const Result<RegionWrites*> writes = parts_.raw.Find(region);
  if (!writes.ok() || parts_.time.ms() == 0) return false;
  const uint64_t first_s = writes.value()->first_expiry_s();
  // Legal: sooner is more work.
  const uint64_t patience_s = parts_.runtime.probes.Buggify("server.raw.sweep_at_once", 0.5) ? 0 : kPatienceS;
  return first_s == 0 || (first_s != UINT64_MAX && first_s + patience_s <= parts_.time.ms() / 1000);
}

Status ExpirySweeper::Sweep(RegionId region) {
  Peer* peer = parts_.store.Find(region);
  if (peer == nullptr) return Status(StatusCode::kNotMember, "the replica was removed");
  ORRERY_ASSIGN_OR_RETURN(RegionWrites * writes, parts_.raw.Find(region));
  writes->ForgetExpiries();
  const uint64_t now_ms = parts_.time.ms();
  const RegionSnapshot state = peer->Snapshot();
  std::vector<Bytes> expired;
  uint64_t next_s = UINT64_MAX;
  const std::unique_ptr<EngineIterator> row = state.Scan(ColumnFamily::kData, kFirstRow, kEndRow);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    const Result<RawValue> value = DecodeRawValue(row->value());
    if (!value.ok()) return value.status();  // Whoever reads it stops the store.
    if (value->expires_s != 0) next_s = std::min(next_s, value->expires_s);
    if (!value->ExpiredAt(now_ms)) continue;
    expired.emplace_back(row->key());
    if (kPortionRows.ReachedBy(expired.size())) ORRERY_RETURN_IF_ERROR(Remove(region, std::exchange(expired, {})));
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  if (!expired.empty()) ORRERY_RETURN_IF_ERROR(Remove(region, std::move(expired)));
  // With what was just removed: some of it may have been spared, so there will be another look.
  ORRERY_ASSIGN_OR_RETURN(writes, parts_.raw.Find(region));
  writes->NoteExpiry(next_s);
  return Status::Ok();
}

/// The region has to know the time by which they have expired before they go.
Status ExpirySweeper::Remove(RegionId region, std::vector<Bytes> rows) {
  ORRERY_ASSIGN_OR_RETURN(RegionWrites * writes, parts_.raw.Find(region));
  ORRERY_RETURN_IF_ERROR(
      AwaitDone([&](WriteDone done) { writes->LogTime(std::move(done)); }, Deadline::Never()).status());
  ORRERY_ASSIGN_OR_RETURN(writes, parts_.raw.Find(region));
  ORRERY_PROBE(parts_.runtime.probes, "server.raw.sweeps");
  return AwaitDone([&](WriteDone done) { writes->RemoveExpired(std::move(rows), std::move(done)); }, Deadline::Never())
      .status();
}

}  // namespace orrery
