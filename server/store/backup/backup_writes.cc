#include "api/backup_rows.h"
#include "api/keys/keys.h"
#include "api/keys/raw_family.h"
#include "api/keys/txn_value.h"
#include "api/limits.h"
#include "api/pd/moment.h"
#include "raft/kv/raw_store.h"
#include "raft/kv/raw_value.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"
#include "server/store/backup/backup_service.h"
#include "server/store/backup/pages.h"
#include "server/store/region_error.h"
#include "server/store/txn/messages.h"
#include "server/store/version_gate.h"
#include "txn/leaders.h"
#include "txn/remove_rows.h"

// What a restore or an import asks of a store.

namespace orrery {
namespace {

Status InvalidIngest(std::string_view why) {
  return Status(StatusCode::kInvalidArgument, "ingest: " + std::string(why));
}

/// kConflict if the job has no fence in the state.
Result<Fence> FenceOf(const RegionSnapshot& snapshot, uint64_t job) {
  const Fence* const fence = snapshot.fences() == nullptr ? nullptr : snapshot.fences()->Find(job);
  if (fence != nullptr) return *fence;
  return Status(StatusCode::kConflict, fmt::format("job {:016x} has ended, or has not fenced these keys", job));
}

bool Covers(const Fence& fence, ByteView begin, ByteView end) {
  return std::any_of(fence.ranges.begin(), fence.ranges.end(),
                     [&](const KeySpan& range) { return range.Contains(begin) && end <= range.end; });
}

Status AddRawRow(const BackupRow& row, const RowKeyParts& parts, std::vector<RowChange>& rows) {
  ORRERY_RETURN_IF_ERROR(ValidateValue(*row.value));
  if (parts.user_key.size() > kKeyBytesMax) return ValidateKey(parts.user_key);
  const RawValue value{.value = *row.value, .expires_s = row.expires_ms / 1000 + (row.expires_ms % 1000 == 0 ? 0 : 1)};
  rows.push_back({.family = ColumnFamily::kData, .key = Bytes(row.key), .value = EncodeRawValue(value)});
  return Status::Ok();
}

Status AddVersion(const BackupRow& row, const RowKeyParts& parts, const Fence& fence, std::vector<RowChange>& rows) {
  ORRERY_RETURN_IF_ERROR(CheckTxnKey(parts.user_key));
  ORRERY_RETURN_IF_ERROR(ValidateTxnValue(parts.user_key, *row.value));
  if (row.expires_ms != 0) return InvalidIngest("a transactional key cannot expire");
  txn::CommitRecord record;
  record.start = fence.start;
  if (row.value->size() <= txn::kShortValueMax) {
    record.value = *row.value;
  } else {
    rows.push_back(
        {.family = ColumnFamily::kData, .key = txn::VersionKey(row.key, fence.start), .value = Bytes(*row.value)});
  }
  rows.push_back(
      {.family = ColumnFamily::kWrite, .key = txn::VersionKey(row.key, fence.commit), .value = txn::Encode(record)});
  return Status::Ok();
}

/// Suspends.
Result<std::vector<RowChange>> RowsToIngest(ByteView block, const Region& region, const Fence& fence,
                                            bool has_families) {
  std::vector<RowChange> ingested;
  BackupRowReader reader(block);
  size_t count = 0;
  while (const std::optional<BackupRow> row = reader.Next()) {
    if (++count > kPieceRowsMax) return InvalidIngest("too many rows in one request");
    const ByteView key = row->key.starts_with(static_cast<char>(KeyMode::kRaw)) ? WithoutRawFamily(row->key) : row->key;
    if (key != row->key && !has_families) return InvalidIngest("raw column families need cluster version 3");
    const Result<RowKeyParts> parts = ParseRowKey(key);
    if (!parts.ok() || !parts->rest.empty() || !row->value) return InvalidIngest("a row is malformed");
    if (!Covers(fence, row->key, row->key)) return InvalidIngest("a key is outside the job's ranges");
    if (!region.Contains(row->key))
      return Status(StatusCode::kEpochNotMatch, ToString(region) + " does not hold one of the keys");
    ORRERY_RETURN_IF_ERROR(parts->mode == KeyMode::kRaw ? AddRawRow(*row, *parts, ingested)
                                                        : AddVersion(*row, *parts, fence, ingested));
    YieldAfterWork(WorkOfBytes(row->value->size()));
  }
  if (!reader.status().ok()) return InvalidIngest("the rows are truncated");
  return ingested;
}

}  // namespace

Result<txn::Turn> BackupService::BeginTurn(const kvrpcpb::Context& context, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(FindAddressed(parts_.store, context).status());
  return parts_.leaders.Begin(RegionId(context.region_id()), {}, deadline);
}

Status BackupService::ChangeFence(const backuppb::FenceRequest& request, Deadline deadline,
                                  backuppb::FenceResponse& response) {
  if (!request.change().empty()) {
    Decoder decoder(request.change());
    const Result<Fence> change = DecodeFence(decoder);
    if (!change.ok()) return Status(StatusCode::kInvalidArgument, std::string(change.status().message()));
    ORRERY_RETURN_IF_ERROR(parts_.gate.Require(Feature::kFences, "restoring"));
    if (change->phase == FencePhase::kDeleted) {
      ORRERY_RETURN_IF_ERROR(parts_.gate.Require(Feature::kHistories, "closing a deleted keyspace"));
    }
    if (change->phase == FencePhase::kDropped) {
      ORRERY_RETURN_IF_ERROR(parts_.gate.Require(Feature::kOwnedKeyspaces, "dropping a deleted keyspace"));
      ORRERY_ASSIGN_OR_RETURN(txn::Turn turn, BeginTurn(request.context(), deadline));
      return txn::DropKeyspace(parts_.leaders, turn, Keyspace{static_cast<uint32_t>(change->job)}, deadline);
    }
    // Twice: the earlier phase admits writes until the first entry is applied. They stand before the second.
    for (int entries = 0; entries < 2; ++entries) {
      ORRERY_ASSIGN_OR_RETURN(txn::Turn turn, BeginTurn(request.context(), deadline));
      const Region& region = turn.snapshot().region();
      if (!change->Overlaps(region.begin, region.end)) {
        return Status(StatusCode::kInvalidArgument, "the job has no keys in " + ToString(region));
      }
      ORRERY_RETURN_IF_ERROR(turn.ChangeFence(*change));
    }
  }
  ORRERY_ASSIGN_OR_RETURN(const RawPin state, ReadPresent(request.context(), deadline));
  const Fences* const fences = state.snapshot.fences();
  response.set_fences(fences == nullptr ? Fences().Encode() : fences->EncodeJobs());
  if (fences == nullptr) return Status::Ok();
  for (const uint32_t id : fences->deleted_keyspaces()) response.add_deleted_keyspaces(id);
  return Status::Ok();
}

Status BackupService::Ingest(const backuppb::IngestRequest& request, Deadline deadline,
                             backuppb::IngestResponse& /*response*/) {
  // First, so that a deposed leader's old fences refuse nothing for good.
  ORRERY_RETURN_IF_ERROR(ReadPresent(request.context(), deadline).status());
  ORRERY_ASSIGN_OR_RETURN(txn::Turn turn, BeginTurn(request.context(), deadline));
  ORRERY_ASSIGN_OR_RETURN(const Fence fence, FenceOf(turn.snapshot(), request.job()));
  ORRERY_ASSIGN_OR_RETURN(const Peer* const peer, FindAddressed(parts_.store, request.context()));
  ORRERY_RETURN_IF_ERROR(parts_.controls.space.CheckWrite(*peer, true));
  ORRERY_ASSIGN_OR_RETURN([[maybe_unused]] const Admission::Ticket ticket,
                          parts_.controls.admission.Admit(peer->region_id(), request.rows().size()));
  const bool has_families = Has(parts_.gate.prepared_version(), Feature::kRawFamilies);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<RowChange> ingested,
                          RowsToIngest(request.rows(), turn.snapshot().region(), fence, has_families));
  if (request.has_fill()) {
    ORRERY_RETURN_IF_ERROR(parts_.gate.Require(Feature::kFills, "filling a region"));
    const backuppb::FillStep& step = request.fill();
    ORRERY_ASSIGN_OR_RETURN(const KeySpan keys, Clip(turn.snapshot().region(), step.begin(), step.end()));
    if (keys.end != step.end()) return Status(StatusCode::kEpochNotMatch, "the region does not hold the whole range");
    const bool has_one_keyspace =
        keys.begin.size() >= kRowPrefixBytes && keys.end.starts_with(ByteView(keys.begin).substr(0, kRowPrefixBytes));
    if (!has_one_keyspace || !Covers(fence, keys.begin, keys.end)) {
      return InvalidIngest("a fill must lie in one keyspace and one of the job's ranges");
    }
    return fills_.Take(step, ingested, turn.snapshot(), fence);
  }
  const Status applied = turn.ApplyForJob(fence, FencePhase::kFilling, ingested);
  if (applied.code() == StatusCode::kConflict) ORRERY_PROBE(parts_.runtime.probes, "server.backup.late_ingest");
  ORRERY_RETURN_IF_ERROR(applied);
  ORRERY_PROBE(parts_.runtime.probes, "server.backup.ingested");
  return Status::Ok();
}

Status BackupService::FindOccupied(const backuppb::FencedStepRequest& request, Deadline deadline,
                                   backuppb::FencedStepResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const RawPin state, ReadPresent(request.context(), deadline));
  if (request.job() != 0) ORRERY_RETURN_IF_ERROR(FenceOf(state.snapshot, request.job()).status());
  ORRERY_ASSIGN_OR_RETURN(const KeySpan range, Clip(state.snapshot.region(), request.begin(), request.end()));
  ORRERY_ASSIGN_OR_RETURN(Occupancy found, IsRaw(range.begin) ? FindRawRow(state.snapshot, range, state.now_ms)
                                                              : FindVersionOrLock(state.snapshot, range));
  response.set_next(std::move(found.next));
  response.set_occupied(std::move(found.occupied));
  response.set_newest_record(found.newest_record.value());
  return Status::Ok();
}

Status BackupService::EraseIngested(const backuppb::FencedStepRequest& request, Deadline deadline,
                                    backuppb::FencedStepResponse& response) {
  ORRERY_RETURN_IF_ERROR(ReadPresent(request.context(), deadline).status());
  ORRERY_ASSIGN_OR_RETURN(txn::Turn turn, BeginTurn(request.context(), deadline));
  const RegionSnapshot& state = turn.snapshot();
  ORRERY_ASSIGN_OR_RETURN(const KeySpan range, Clip(state.region(), request.begin(), request.end()));
  response.set_next(range.end);
  const Result<Fence> fence = FenceOf(state, request.job());
  // Without timestamps the range was never found empty: what it holds is not the job's.
  if (!fence.ok() || fence->commit == Timestamp()) return Status::Ok();
  if (!Covers(*fence, range.begin, range.end)) return InvalidIngest("the keys are outside the job's ranges");
  ORRERY_ASSIGN_OR_RETURN(Erasure erasure,
                          IsRaw(range.begin) ? EraseRawRows(state, range) : EraseVersionsOf(state, range, *fence));
  response.set_next(std::move(erasure.next));
  if (erasure.rows.empty()) return Status::Ok();
  ORRERY_PROBE(parts_.runtime.probes, "server.backup.erased");
  return turn.ApplyForJob(*fence, FencePhase::kAborted, erasure.rows);
}

}  // namespace orrery
