#include "api/limits.h"
#include "api/too_old.h"
#include "raft/kv/data_machine.h"
#include "raft/kv/raw_store.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"
#include "server/store/backup/backup_service.h"
#include "server/store/backup/pages.h"
#include "server/store/region_error.h"
#include "server/store/txn/txn_service.h"

// What a backup asks of a store.

namespace orrery {
namespace {

constexpr Duration kDrainPoll = milliseconds(1);

size_t PageBytes(const backuppb::ExportRequest& request) {
  return std::clamp<uint32_t>(request.bytes_max(), 1, kScanBytesMax);
}

Duration PinHold(uint64_t hold_ms) {
  return milliseconds(std::min<uint64_t>(hold_ms, RawPins::kHoldMax / milliseconds(1)));
}

Status CutFailed(std::string_view why) {
  return Status(StatusCode::kConflict, std::string(why));
}

/// Whether each key of `range` that has changed after `since` still has a version that shows it. Garbage collection
/// removes deleted keys altogether, and forgets range deletions. `peer` may be null, or ahead of `snapshot`.
bool ShowsAllChanges(const Peer* peer, const RegionSnapshot& snapshot, const KeySpan& range, Timestamp since) {
  if (peer == nullptr || !peer->initialised()) return false;
  if (peer->region().epoch.version != snapshot.region().epoch.version) return false;
  const auto& machine = peer->machine_as<DataMachine>();
  return machine.garbage().safe <= since && machine.erased().FirstAfter(range, since) == nullptr;
}

/// Clients resolve the locks of one keyspace at a time.
Status ReportLocks(const std::vector<LockedRow>& locks, backuppb::ExportResponse& response) {
  if (locks.empty()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const RowKeyParts first, ParseRowKey(locks.front().row_key));
  const TxnKeys keys(first.keyspace);
  response.set_lock_keyspace(first.keyspace.id);
  for (const LockedRow& row : locks) {
    if (keys.Holds(row.row_key)) *response.add_locks() = ToProto(row.lock, row.row_key, keys);
  }
  return Status::Ok();
}

}  // namespace

Status BackupService::Export(const backuppb::ExportRequest& request, Deadline deadline,
                             backuppb::ExportResponse& response) {
  if (IsRaw(request.begin())) return ExportRaw(request, deadline, response);
  ORRERY_ASSIGN_OR_RETURN(const Peer* const peer, FindAddressed(parts_.store, request.context()));
  ORRERY_ASSIGN_OR_RETURN(const KeySpan asked, Clip(peer->region(), request.begin(), request.end()));
  txn::ReadView view;
  view.at = Timestamp(request.version());
  if (view.at == Timestamp() || view.at == txn::kNewest) {
    return Status(StatusCode::kInvalidArgument, "exporting transactional rows requires a timestamp");
  }
  for (const uint64_t start : request.context().resolved_locks()) view.passed.insert(Timestamp(start));
  const Result<RegionSnapshot> snapshot =
      parts_.transactions.ReadRange(request.context(), view.at, asked, request.job(), deadline);
  if (snapshot.code() == StatusCode::kInvalidArgument && IsReadTooOld(snapshot.status().message())) {
    return Status(StatusCode::kCompacted, std::string(snapshot.status().message()));
  }
  ORRERY_RETURN_IF_ERROR(snapshot.status());
  ORRERY_ASSIGN_OR_RETURN(const KeySpan range, Clip(snapshot->region(), asked.begin, asked.end));
  const Timestamp since(request.since());
  if (since > view.at) return Status(StatusCode::kInvalidArgument, "a difference ends before it begins");
  if (since != Timestamp() && !ShowsAllChanges(parts_.store.Find(snapshot->region().id), *snapshot, range, since)) {
    ORRERY_PROBE(parts_.runtime.probes, "server.backup.difference_unknown");
    response.set_next(range.end);
    return Status::Ok();
  }
  response.set_is_difference(since != Timestamp());
  ORRERY_ASSIGN_OR_RETURN(ExportPage page, ExportVersions(*snapshot, range, view, PageBytes(request), since));
  ORRERY_ASSERT(page.locks.empty() || page.next <= page.locks.front().row_key);
  ORRERY_ASSERT(range.end.empty() || page.next <= range.end);
  if (!page.locks.empty()) ORRERY_PROBE(parts_.runtime.probes, "server.backup.met_lock");
  response.set_rows(std::move(page.rows));
  response.set_next(std::move(page.next));
  return ReportLocks(page.locks, response);
}

Status BackupService::ExportRaw(const backuppb::ExportRequest& request, Deadline deadline,
                                backuppb::ExportResponse& response) {
  std::shared_ptr<const RawPin> state = pins_.Find(request.pin());
  if (request.pin() == 0) {
    ORRERY_ASSIGN_OR_RETURN(RawPin present, ReadPresent(request.context(), deadline));
    state = std::make_shared<const RawPin>(std::move(present));
  } else if (state == nullptr) {
    return Status(StatusCode::kCompacted, "the store no longer has the pinned state of the raw data");
  }
  ORRERY_ASSIGN_OR_RETURN(const KeySpan range, Clip(state->snapshot.region(), request.begin(), request.end()));
  const Status open = state->snapshot.CheckOpen(range.begin, range.end, request.job());
  // A pinned state never opens.
  if (!open.ok()) return request.pin() == 0 ? open : Status(StatusCode::kCompacted, std::string(open.message()));
  ORRERY_ASSIGN_OR_RETURN(ExportPage page, ExportRawRows(state->snapshot, range, state->now_ms, PageBytes(request)));
  response.set_rows(std::move(page.rows));
  response.set_next(std::move(page.next));
  return Status::Ok();
}

Result<RawPin> BackupService::ReadPresent(const kvrpcpb::Context& context, Deadline deadline) {
  Peer* now = nullptr;
  const auto attempt = [&]() -> NextTry {
    ORRERY_ASSIGN_OR_RETURN(Peer* const peer, FindAddressed(parts_.store, context));
    if (peer->frozen()) return peer->NotLeader();  // Its lease does not cover keys that may have been merged away.
    Promise<bool> promise;
    Future<bool> confirmed = promise.GetFuture();
    peer->Confirm(deadline, [promise = std::move(promise)](Status status) mutable {
      status.ok() ? promise.Set(true) : promise.Set(std::move(status));
    });
    ORRERY_RETURN_IF_ERROR(confirmed.Get(deadline).status());
    ORRERY_ASSIGN_OR_RETURN(now, FindAddressed(parts_.store, context));
    if (!now->is_leader() || now->frozen()) return now->NotLeader();
    // Otherwise the machine is ahead of its rows.
    return now->settled() ? Status::Ok()
                          : NextTry::Later({StatusCode::kBusy, "the region is still applying log entries"});
  };
  ORRERY_RETURN_IF_ERROR(Retry(parts_.runtime, Backoff::Every(kDrainPoll), deadline, attempt));
  const auto& machine = now->machine_as<DataMachine>();
  return RawPin{.snapshot = now->Snapshot(),
                .term = now->term(),
                .row_writes = machine.row_writes(),
                .now_ms = std::max(machine.memory().clock_ms(), parts_.time.ms())};
}

/// The pause only makes it likely that the confirmation succeeds. Nothing relies on it.
Status BackupService::Pin(const backuppb::PinRequest& request, Deadline deadline, backuppb::PinResponse& response) {
  response.set_store(parts_.store.parts().self.store.value());
  response.set_pin(request.confirm());
  if (request.confirm() != 0) return ConfirmPin(request, deadline);
  ORRERY_ASSIGN_OR_RETURN(const Peer* const peer, FindAddressed(parts_.store, request.context()));
  const RegionId region = peer->region_id();
  if (pins_.WasReleased(request.cut())) return CutFailed("the backup's consistent cut was abandoned");
  ORRERY_ASSIGN_OR_RETURN(RegionWrites * writes, parts_.raw.Find(region));
  response.set_pin(pins_.FindOf(request.cut(), peer->region()));
  if (response.pin() != 0) return Status::Ok();

  // Legal: a pause may end at any time.
  std::shared_ptr<void> pause =
      parts_.runtime.probes.Buggify("server.backup.no_pause", 0.3) ? nullptr : writes->Pause();
  const TunableDuration pause_length("timeout.server.backup.pause",
                                     std::clamp(PinHold(request.hold_ms()), RawPins::kPauseMin, RawPins::kPauseMax),
                                     milliseconds(5));
  const Instant pause_ends = parts_.runtime.clock.Now() + pause_length.Get();
  const Deadline drained_by = deadline.Earlier(Deadline::At(pause_ends));
  ORRERY_RETURN_IF_ERROR(Retry(parts_.runtime, Backoff::Every(kDrainPoll), drained_by, [&]() -> NextTry {
    ORRERY_ASSIGN_OR_RETURN(writes, parts_.raw.Find(region));
    if (writes->idle()) return Status::Ok();
    ORRERY_PROBE(parts_.runtime.probes, "server.backup.drains");
    return NextTry::Later(CutFailed("writes in progress did not finish in time"));
  }));
  ORRERY_ASSIGN_OR_RETURN(RawPin pin, ReadPresent(request.context(), drained_by));
  if (pins_.WasReleased(request.cut())) return CutFailed("the backup's consistent cut was abandoned");
  uint64_t id = pins_.FindOf(request.cut(), pin.snapshot.region());  // By a copy of this request.
  if (id == 0) {
    ORRERY_ASSIGN_OR_RETURN(id, pins_.Add(request.cut(), std::move(pin), std::move(pause), pause_ends));
  }
  response.set_pin(id);
  return Status::Ok();
}

Status BackupService::ConfirmPin(const backuppb::PinRequest& request, Deadline deadline) {
  const uint64_t id = request.confirm();
  const std::shared_ptr<const RawPin> pin = pins_.Find(id);
  if (pin == nullptr) return CutFailed("the pinned state has been released");
  if (pins_.IsConfirmed(id)) return Status::Ok();
  const Result<RawPin> present = ReadPresent(request.context(), deadline);
  if (pins_.IsConfirmed(id)) return Status::Ok();
  // A failed read says nothing about the pin. The client asks again, wherever the region is led by then.
  ORRERY_RETURN_IF_ERROR(present.status());
  const Region& pinned = pin->snapshot.region();
  const bool same_leadership = present->snapshot.region().id == pinned.id &&
                               present->snapshot.region().epoch.version == pinned.epoch.version &&
                               present->term == pin->term;
  if (same_leadership && present->row_writes == pin->row_writes) {
    ORRERY_ASSERT(present->snapshot.applied() >= pin->snapshot.applied());
    pins_.Confirm(id, PinHold(request.hold_ms()));
    return Status::Ok();
  }
  ORRERY_PROBE(parts_.runtime.probes, "server.backup.pin_outdated");
  pins_.Drop(id);
  return CutFailed(fmt::format("region {} {} while it was pinned", pinned.id.value(),
                               same_leadership ? "was written to" : "changed its leader or its range"));
}

Status BackupService::HoldPins(const backuppb::HoldPinsRequest& request, Deadline /*deadline*/,
                               backuppb::HoldPinsResponse& /*response*/) {
  request.hold_ms() == 0 ? pins_.Release(request.cut()) : pins_.Renew(request.cut(), PinHold(request.hold_ms()));
  return Status::Ok();
}

}  // namespace orrery
