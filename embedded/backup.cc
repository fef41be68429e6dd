#include "embedded/backup.h"

#include "api/backup_rows.h"
#include "api/limits.h"
#include "client/backup/verify.h"
#include "embedded/families.h"
#include "embedded/folder.h"
#include "embedded/layout.h"
#include "runtime/clock.h"
#include "storage/blocking_reader.h"
#include "storage/rocks/rocks_engine.h"

namespace orrery::embedded {
namespace {

/// Reads away from the event loop.
class MomentSource final : public backup::RowSource {
 public:
  MomentSource(Runtime& runtime, const Moment& moment) : runtime_(runtime), moment_(moment) {}

  Result<Page> Read(const KeySpan& range, size_t bytes_max) override {
    return backup::OffLoop(runtime_, [&] { return ReadBlocking(range, bytes_max); });
  }

 private:
  Result<Page> ReadBlocking(const KeySpan& range, size_t bytes_max) const {
    Page page{.rows = {}, .next = range.end};
    Status decoded;
    size_t passed_bytes = 0;  // Expired rows count too, so that a page takes bounded time.
    const auto visit = [&](ByteView key, ByteView stored) {
      if (passed_bytes >= bytes_max) {
        page.next = key;
        return false;
      }
      const Result<Row> row = DecodeRow(stored);
      if (!row.ok()) {
        decoded = row.status().Wrap("key " + Printable(key));
        return false;
      }
      passed_bytes += key.size() + stored.size();
      if (!row->ExpiredAt(moment_.at)) {
        AppendBackupRow({.key = key, .value = row->value, .expires_ms = row->expires_ms}, page.rows);
      }
      return true;
    };
    BlockingReader reader(*moment_.state->snapshot);
    ORRERY_RETURN_IF_ERROR(reader.ScanNow({ColumnFamily::kData, range.begin, range.end}, visit));
    ORRERY_RETURN_IF_ERROR(decoded);
    return page;
  }

  Runtime& runtime_;
  const Moment& moment_;
};

/// Commits the first rows of `reader`, which has some left. Returns their bytes.
Result<size_t> RestorePiece(Core& core, BackupRowReader& reader, size_t bytes_max, RestoredRows& restored) {
  const size_t before = reader.remaining();
  Write write{.changes = {}, .seen = core.Now()};
  while (before - reader.remaining() < bytes_max && write.changes.size() < kPieceRowsMax) {
    const std::optional<BackupRow> row = reader.Next();
    if (!row || !row->value) break;  // A segment has no deletions.
    if (row->expires_ms != 0 && row->expires_ms <= PhysicalMs(write.seen.at)) {
      ++restored.expired_rows;
      continue;
    }
    write.changes.push_back({.key = Bytes(row->key), .payload = EncodePayload(row->expires_ms, *row->value)});
  }
  restored.rows += write.changes.size();
  ORRERY_RETURN_IF_ERROR(core.Commit(std::move(write)).status());
  return before - reader.remaining();
}

}  // namespace

Result<backup::Manifest> BackUp(Runtime& runtime, const Moment& moment, backup::Repository& repository,
                                const BackupRequest& request) {
  ORRERY_ASSERT(!moment.past());
  const KeySpan all_keys{.begin = "", .end = Bytes(kKeyBytesMax + 1, '\xff')};
  backup::Manifest wanted;
  wanted.kind = backup::SourceKind::kEmbedded;
  wanted.source = request.source;
  wanted.scope = {all_keys};
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<backup::Copier> copier,
                          backup::Copier::Open(runtime, repository, std::move(wanted), request.choice, request.job));
  copier->Restart();  // The state that an unfinished backup read is gone.
  copier->draft().at = moment.at;
  copier->draft().taken_ms = PhysicalMs(moment.at);
  ORRERY_RETURN_IF_ERROR(copier->Save());  // No chunk lies in a backup that is not listed.
  MomentSource source(runtime, moment);
  ORRERY_RETURN_IF_ERROR(copier->Copy(source, all_keys, {}));
  return copier->Finish();
}

Result<Moment> OpenForBackup(Runtime& runtime, const EngineOptions& options) {
  ORRERY_RETURN_IF_ERROR(backup::OffLoop(runtime, [&] { return CheckFolder(runtime.disk, false); }));
  auto state = std::make_shared<State>();
  ORRERY_ASSIGN_OR_RETURN(state->engine, OpenRocksEngine(runtime, options));
  state->snapshot = state->engine->TakeSnapshot();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> newest, state->snapshot->Get(ColumnFamily::kMeta, kNewestKey));
  if (newest) {
    ORRERY_ASSIGN_OR_RETURN(state->newest, DecodeTimestamp(*newest));
  }
  state->kept_since = state->newest;
  const Timestamp at = std::max(state->newest, MakeTimestamp(backup::WallMs(runtime), 0));
  return Moment{.state = std::move(state), .at = at};
}

Result<RestoredRows> RestoreInto(Core& core, backup::Repository& repository, const backup::Manifest& manifest,
                                 const backup::JobOptions& options) {
  Runtime& runtime = core.runtime();
  if (manifest.kind != backup::SourceKind::kEmbedded) {
    return Status(StatusCode::kInvalidArgument,
                  "backup " + manifest.id + " is of a cluster, not of an embedded database");
  }
  ORRERY_RETURN_IF_ERROR(backup::OffLoop(runtime, [&] { return repository.CheckPresent(manifest); }));
  // Redis names the generations of a collection by timestamps, which therefore must not come again. The commit stores
  // the new time even if the backup has no rows.
  core.timeline()->SkipTo(manifest.at);
  ORRERY_RETURN_IF_ERROR(core.Commit(Write{.changes = {}, .seen = core.Now()}).status());

  RestoredRows restored{.bytes = backup::SizesOf(manifest).bytes};
  backup::Pace pace(runtime, options, "restoring", restored.bytes);
  const auto restore_segment = [&](size_t index) -> Status {
    const backup::Segment& segment = manifest.segments[index];
    ORRERY_ASSIGN_OR_RETURN(const Bytes rows,
                            backup::OffLoop(runtime, [&] { return repository.ReadSegment(segment); }));
    for (BackupRowReader reader(rows); reader.remaining() > 0;) {
      ORRERY_ASSIGN_OR_RETURN(const size_t bytes, RestorePiece(core, reader, pace.request_bytes(), restored));
      ORRERY_RETURN_IF_ERROR(pace.Moved(bytes));
    }
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(backup::ForEachIndex(runtime, manifest.segments.size(), options.concurrency, restore_segment));
  const Moment now = core.Now();
  ORRERY_ASSIGN_OR_RETURN(const bool is_reserved, HasReservedMark(*now.state->snapshot));
  if (is_reserved) ORRERY_RETURN_IF_ERROR(core.RaiseFormat());
  ORRERY_RETURN_IF_ERROR(core.Sync());
  return restored;
}

}  // namespace orrery::embedded
