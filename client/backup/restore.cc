#include "client/backup/restore.h"

#include <fmt/core.h>

#include <charconv>

#include "api/access/access_denied.h"
#include "api/backup_rows.h"
#include "api/keys/raw_family.h"
#include "api/limits.h"
#include "api/pd/pd_admin_api.h"
#include "client/backup/etcd_keys.h"
#include "client/backup/fence_job.h"
#include "client/backup/keyspace_map.h"
#include "client/backup/region_filler.h"
#include "client/backup/spread.h"
#include "client/backup/verify.h"
#include "client/history_witness.h"
#include "client/pd_client.h"
#include "client/settings_client.h"
#include "runtime/base/probe.h"

namespace orrery::backup {
namespace {

Status Unfit(std::string why) {
  return {StatusCode::kInvalidArgument, std::move(why)};
}

Status LeftClosed(const Status& cause) {
  return {cause.code(), cause.reason(), fmt::format("{}; {}", cause.message(), kRestoreLeftClosed)};
}

class Restoration {
 public:
  Restoration(Cluster& cluster, Repository& repository, const Manifest& manifest, const RestoreOptions& options)
      : cluster_(cluster),
        runtime_(cluster.runtime()),
        repository_(repository),
        manifest_(manifest),
        options_(options) {}

  Result<RestoreReport> Run() {
    ORRERY_RETURN_IF_ERROR(CheckFits());
    ORRERY_RETURN_IF_ERROR(cluster_.CheckUpgraded(RestoresEtcdKeys() ? Feature::kEtcd : Feature::kFences));
    ORRERY_RETURN_IF_ERROR(witness_.Confirm(cluster_.Soon()));
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Fence> unfinished, FindUnfinished());
    report_.resumed = unfinished.has_value();
    if (!unfinished) ORRERY_RETURN_IF_ERROR(CheckLooksEmpty());
    if (!unfinished && options_.verify_first) {
      JobOptions verifying = options_.job;
      verifying.bytes_per_second = 0;  // The rate protects the cluster.
      ORRERY_RETURN_IF_ERROR(VerifyBackup(runtime_, repository_, manifest_, verifying));
    } else {
      ORRERY_RETURN_IF_ERROR(OffLoop(runtime_, [&] { return repository_.CheckPresent(manifest_); }));
    }
    Result<Fence> fence = unfinished ? *unfinished : NewFence(cluster_, options_.source, options_.target);
    ORRERY_RETURN_IF_ERROR(fence.status());
    FenceJob job(cluster_, *std::move(fence));
    if (job.fence().phase != FencePhase::kComplete) ORRERY_RETURN_IF_ERROR(FillOrAbort(job));
    if (const Status completed = job.Complete(); !completed.ok()) return LeftClosed(completed);
    return report_;
  }

 private:
  Status CheckFits() const {
    if (manifest_.kind != SourceKind::kCluster) {
      return Unfit("backup " + manifest_.id + " is of an embedded database: restore it with --embedded DIR");
    }
    const bool is_raw = manifest_.segments.empty() || IsRawRange(manifest_.segments.back().range);
    const bool has_one_keyspace = options_.only || manifest_.keyspaces.size() <= 1;
    if (cluster_.pd() != nullptr || (is_raw && has_one_keyspace && !RestoresAccess() && !RestoresEtcdKeys())) {
      return Status::Ok();
    }
    return Unfit(
        "the backup has transactional data, keyspaces, users or etcd's keys, which need a cluster with a placement "
        "driver");
  }

  bool RestoresAccess() const { return options_.with_access && !manifest_.access.empty(); }
  bool RestoresEtcdKeys() const { return options_.with_access && !manifest_.etcd_keys.empty(); }

  /// A job that was being aborted is ended, so that a new one can begin.
  Result<std::optional<Fence>> FindUnfinished() {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<Fence> fences, cluster_.ListFences(options_.target));
    std::optional<Fence> unfinished;
    for (const Fence& fence : fences) {
      if (fence.source != options_.source || fence.ranges != options_.target || unfinished) {
        return Status(StatusCode::kConflict,
                      "the keys are closed by " + fence.ToString() + ": resume it, or run `orrery restore --abort`");
      }
      if (fence.phase == FencePhase::kAborted) {
        ORRERY_RETURN_IF_ERROR(FenceJob(cluster_, fence).Abort());
        continue;
      }
      ORRERY_PROBE(runtime_.probes, "backup.restore_resumed");
      if (options_.notice) options_.notice("resuming " + fence.ToString());
      unfinished = fence;
    }
    return unfinished;
  }

  /// So that a restore into the wrong cluster does not close its keys even for a moment.
  Status CheckLooksEmpty() {
    Timestamp now;
    if (cluster_.pd() != nullptr) {
      ORRERY_ASSIGN_OR_RETURN(now, cluster_.Now());
    }
    for (KeySpan rest : options_.target) {
      while (rest.begin < rest.end) {
        Result<RowSource::Page> page = cluster_.Read(rest, 1, now);
        if (page.code() == StatusCode::kCompacted) return Status::Ok();  // The check behind the fence decides.
        ORRERY_RETURN_IF_ERROR(page.status());
        if (const std::optional<BackupRow> row = BackupRowReader(page->rows).Next()) return NotEmpty(row->key);
        rest.begin = std::move(page->next);
      }
    }
    return Status::Ok();
  }

  /// Errors that a second run would meet again end the job.
  Status FillOrAbort(FenceJob& job) {
    // The keyspaces come first, or a change log would have a moment with their rows and without their names.
    Status status = job.BeginFilling(manifest_.at, options_.advances_time, [this] { return MapKeyspaces(); });
    bool is_final = status.code() == StatusCode::kAlreadyExists || status.code() == StatusCode::kConflict;
    if (status.ok()) status = Fill(job.fence());
    if (status.ok()) status = witness_.Confirm(cluster_.Soon());
    // Last, because an abort does not undo them.
    if (status.ok() && options_.with_access) status = SkipEtcdRevisions(cluster_);
    if (status.ok() && RestoresEtcdKeys()) status = ImportEtcdKeys(cluster_, manifest_.etcd_keys);
    if (status.ok() && RestoresAccess()) status = RestoreAccess();
    if (status.ok()) return status;
    // Credentials may be renewed, of the location and of the cluster.
    is_final |= status.code() == StatusCode::kInvalidArgument && !has_read_failed_ && !IsAccessDenied(status);
    if (!is_final || job.fence().phase == FencePhase::kComplete) return LeftClosed(status);
    ORRERY_PROBE(runtime_.probes, "backup.restore_refused_behind_fence");
    const Status aborted = job.Abort();
    if (aborted.ok() || aborted.code() == StatusCode::kConflict) return status;
    return LeftClosed(aborted.Wrap(std::string(status.message()) + "; aborting the job"));
  }

  /// Creates those that the cluster lacks.
  Status MapKeyspaces() {
    if (is_mapped_) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(keyspaces_, KeyspaceMap::ByName(cluster_, repository_, manifest_));
    is_mapped_ = true;
    return Status::Ok();
  }

  Status Fill(const Fence& fence) {
    ORRERY_RETURN_IF_ERROR(MapKeyspaces());
    ORRERY_RETURN_IF_ERROR(keyspaces_.CheckTargets(cluster_));
    now_ms_ = cluster_.pd() == nullptr ? WallMs(runtime_) : PhysicalMs(fence.commit);
    std::vector<const Segment*> segments;
    uint64_t total_bytes = 0;
    for (const Segment& segment : manifest_.segments) {
      if (!IsWanted(segment)) continue;
      segments.push_back(&segment);
      total_bytes += segment.bytes;
    }
    ORRERY_ASSIGN_OR_RETURN(const uint64_t region_bytes, RegionBytes());
    Pace pace(runtime_, options_.job, options_.stage, total_bytes);
    RegionFiller filler({.cluster = cluster_,
                         .options = options_,
                         .fence = fence,
                         .pace = pace,
                         .report = report_,
                         .now_ms = now_ms_,
                         .map_key = [this](Bytes& key) { return MapKey(key); },
                         .read = [this](const Segment& segment) { return Read(segment); }},
                        segments);
    if (cluster_.pd() != nullptr) SpreadRegions(runtime_, *cluster_.pd(), SplitKeys(segments, region_bytes, filler));
    ORRERY_RETURN_IF_ERROR(filler.Run());
    return ForEachIndex(runtime_, segments.size(), options_.job.concurrency, [&](size_t index) {
      return filler.HasFilledSegment(index) ? Status::Ok() : RestoreSegment(*segments[index], fence, filler, pace);
    });
  }

  Result<Bytes> Read(const Segment& segment) {
    ORRERY_RETURN_IF_ERROR(witness_.Glance(runtime_.clock, cluster_.Soon()));
    Result<Bytes> rows = OffLoop(runtime_, [&] { return repository_.ReadSegment(segment); });
    has_read_failed_ |= !rows.ok();
    return rows;
  }

  /// Before the keys open, so that their first readers meet the restored grants.
  Status RestoreAccess() {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<StoreId> unreached, cluster_.ImportAccess(manifest_.access));
    if (!options_.notice) return Status::Ok();
    for (const StoreId store : unreached) {
      options_.notice("store " + ToString(store) + " has not received the restored users: see `orrery ctl user sync`");
    }
    return Status::Ok();
  }

  bool IsWanted(const Segment& segment) const {
    if (!options_.only) return true;
    const std::vector<KeySpan> scope = ScopeOf(options_.only, true);
    return std::any_of(scope.begin(), scope.end(),
                       [&](const KeySpan& range) { return range.Overlaps(segment.range.begin, segment.range.end); });
  }

  /// Turns a row key of the backup into that of the cluster. False: the row is not restored.
  Result<bool> MapKey(Bytes& key) const {
    if (key.size() < kRowPrefixBytes) return Unfit("the backup has a malformed key");
    return keyspaces_.Apply(key) && TargetOf(key) != nullptr;
  }

  const KeySpan* TargetOf(ByteView key) const {
    const auto found = std::find_if(options_.target.begin(), options_.target.end(),
                                    [key](const KeySpan& range) { return range.Contains(key); });
    return found == options_.target.end() ? nullptr : &*found;
  }

  /// A split leaves regions of half the size that caused it. Below cluster version 5, PD does not tell that size.
  Result<uint64_t> RegionBytes() {
    if (options_.region_bytes != 0) return options_.region_bytes;
    uint64_t split_bytes = kDefaultSplitBytes;
    if (cluster_.pd() == nullptr) return split_bytes / 2;
    const Result<SettingMap> settings = ReadSettingValues(*cluster_.pd(), cluster_.Soon());
    if (settings.code() == StatusCode::kVersionMismatch) return split_bytes / 2;
    ORRERY_RETURN_IF_ERROR(settings.status());
    if (const SettingValue* const value = FindValue(*settings, "split_bytes")) {
      std::from_chars(value->text.data(), value->text.data() + value->text.size(), split_bytes);
    }
    return split_bytes / 2;
  }

  std::vector<Bytes> SplitKeys(const std::vector<const Segment*>& segments, uint64_t region_bytes,
                               const RegionFiller& filler) const {
    // The end of a fill delays all writes of its region, and other keyspaces may be in use.
    std::vector<Bytes> keys = options_.only ? filler.OuterBorders() : std::vector<Bytes>();
    uint64_t bytes = 0;
    for (const Segment* const segment : segments) {
      bytes += segment->bytes;
      Bytes key(WithoutRawFamily(segment->last_key));
      if (bytes < region_bytes || segment == segments.back() || !MapKey(key).value_or(false)) continue;
      keys.push_back(std::move(key));
      bytes = 0;
    }
    std::sort(keys.begin(), keys.end());
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    return keys;
  }

  /// Whether the cluster has as many rows in the segment's range as it has. Only this job writes there, but an earlier
  /// run may have stopped halfway, or a recovery may have lost some of its rows.
  Result<bool> IsRestored(const Segment& segment, const Fence& fence) {
    Bytes last = segment.last_key;
    if (!report_.resumed || !MapKey(last).value_or(false)) return false;
    // Rows of an earlier keyspace make the count too small.
    Bytes first = std::max(segment.range.begin, segment.last_key.substr(0, kRowPrefixBytes));
    first.replace(0, kRowPrefixBytes, last, 0, kRowPrefixBytes);
    Timestamp now;
    if (cluster_.pd() != nullptr) {
      ORRERY_ASSIGN_OR_RETURN(now, cluster_.Now());
    }
    // The last row is the likeliest to be missing.
    const Bytes end = TargetOf(last)->end;
    ORRERY_ASSIGN_OR_RETURN(const uint64_t at_end, CountRows({.begin = last, .end = end}, last, 1, now, fence));
    if (at_end == 0) return false;
    ORRERY_ASSIGN_OR_RETURN(const uint64_t rows,
                            CountRows({.begin = first, .end = end}, last, options_.job.request_bytes, now, fence));
    return rows == segment.rows;
  }

  /// Those of `rest` up to and including the key `last`. 0 if they cannot be read at `now` any more.
  Result<uint64_t> CountRows(KeySpan rest, const Bytes& last, size_t page_bytes, Timestamp now, const Fence& fence) {
    uint64_t count = 0;
    while (rest.begin <= last) {
      Result<RowSource::Page> page = cluster_.Read(rest, page_bytes, now, fence.job);
      if (page.code() == StatusCode::kCompacted) return uint64_t{0};
      ORRERY_RETURN_IF_ERROR(page.status());
      BackupRowReader reader(page->rows);
      while (const std::optional<BackupRow> row = reader.Next()) count += row->key <= last ? 1 : 0;
      rest.begin = std::move(page->next);
    }
    return count;
  }

  Status RestoreSegment(const Segment& segment, const Fence& fence, const RegionFiller& filler, Pace& pace) {
    ORRERY_ASSIGN_OR_RETURN(const bool is_restored, IsRestored(segment, fence));
    if (is_restored) {
      ORRERY_PROBE(runtime_.probes, "backup.segment_was_restored");
      pace.Skipped(segment.bytes);
      return Status::Ok();
    }
    ORRERY_ASSIGN_OR_RETURN(Bytes rows, Read(segment));
    ORRERY_RETURN_IF_ERROR(RemoveFilled(filler, rows));
    for (ByteView rest = rows; !rest.empty();) {
      ORRERY_ASSIGN_OR_RETURN(const size_t taken, SendFirstRows(rest, fence.job, pace.request_bytes()));
      rest.remove_prefix(taken);
      ORRERY_RETURN_IF_ERROR(witness_.Glance(runtime_.clock, cluster_.Soon()));
      ORRERY_RETURN_IF_ERROR(pace.Moved(taken));
    }
    return Status::Ok();
  }

  Status RemoveFilled(const RegionFiller& filler, Bytes& block) const {
    if (!filler.HasFilledAny()) return Status::Ok();
    Bytes rest;
    BackupRowReader reader(block);
    Bytes key;
    while (const std::optional<BackupRow> row = reader.Next()) {
      key = row->key;
      ORRERY_ASSIGN_OR_RETURN(const bool is_wanted, MapKey(key));
      if (!is_wanted || !filler.HasFilled(key)) AppendBackupRow(*row, rest);
    }
    block = std::move(rest);
    return Status::Ok();
  }

  struct Batch {
    Bytes rows;
    Bytes first_key;
    size_t taken_bytes = 0;  ///< Of the block, with the rows that were left out.
    uint64_t count = 0;
    uint64_t expired = 0;
  };

  /// The first rows of `block` that lie in `region`. Without a region, only the first row that is restored.
  Result<Batch> CutBatch(ByteView block, const Region* region, size_t bytes_max) const {
    Batch batch;
    BackupRowReader reader(block);
    Bytes key;
    while (std::optional<BackupRow> row = reader.Next()) {
      key = row->key;
      ORRERY_ASSIGN_OR_RETURN(const bool is_wanted, MapKey(key));
      const bool has_expired = row->expires_ms != 0 && row->expires_ms <= now_ms_;
      if (is_wanted && !has_expired) {
        if (batch.count == 0) batch.first_key = key;
        if (region == nullptr || !region->Contains(key) || batch.count == kPieceRowsMax) break;
        if (batch.count > 0 && block.size() - reader.remaining() > bytes_max) break;
        row->key = key;
        AppendBackupRow(*row, batch.rows);
        ++batch.count;
      }
      batch.expired += is_wanted && has_expired ? 1 : 0;
      batch.taken_bytes = block.size() - reader.remaining();
    }
    return batch;
  }

  /// Returns how many bytes of `block` it has dealt with.
  Result<size_t> SendFirstRows(ByteView block, uint64_t job, size_t bytes_max) {
    ORRERY_ASSIGN_OR_RETURN(Batch batch, CutBatch(block, nullptr, bytes_max));
    if (batch.taken_bytes == 0) {
      const Deadline deadline = cluster_.Soon();
      ORRERY_RETURN_IF_ERROR(
          cluster_.AtKey(Bytes(batch.first_key), deadline, [&](const Cluster::Route& route) -> Status {
            ORRERY_ASSIGN_OR_RETURN(batch, CutBatch(block, &route->region, bytes_max));
            backuppb::IngestRequest request;
            request.set_job(job);
            request.set_rows(std::move(batch.rows));
            backuppb::IngestResponse response;
            return cluster_.Ask(route, StoreMethod::kIngest, request, response, deadline);
          }));
      report_.rows += batch.count;
      report_.bytes += batch.taken_bytes;
    }
    report_.expired_rows += batch.expired;
    return batch.taken_bytes;
  }

  Cluster& cluster_;
  Runtime& runtime_;
  Repository& repository_;
  const Manifest& manifest_;
  const RestoreOptions& options_;
  KeyspaceMap keyspaces_{options_.only.value_or(Keyspace()), options_.into};
  bool is_mapped_ = options_.only.has_value();
  /// Directories that are put back during the job take acknowledged rows with them, and may keep its fence.
  HistoryWitness witness_{cluster_.pd(), {}};
  uint64_t now_ms_ = 0;
  bool has_read_failed_ = false;
  RestoreReport report_;
};

}  // namespace

Result<RestoreReport> Restore(Cluster& cluster, Repository& repository, const Manifest& manifest,
                              const RestoreOptions& options) {
  return Restoration(cluster, repository, manifest, options).Run();
}

}  // namespace orrery::backup
