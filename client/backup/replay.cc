#include "client/backup/replay.h"

#include <algorithm>

#include "api/backup_rows.h"
#include "client/backup/layers.h"
#include "runtime/base/span_set.h"

namespace orrery::backup {
namespace {

constexpr size_t kBufferedSegments = 16;
constexpr size_t kBufferedRowOverheadBytes = 128;

/// Applies events to the transactional segments of a backup. They gather in memory, then as layers on each segment, and
/// a segment is rewritten when its layers have grown as large as itself. Every call blocks.
class SegmentFolder {
 public:
  SegmentFolder(Repository& repository, const Manifest& base, size_t segment_bytes)
      : repository_(repository), id_(base.id), segment_bytes_(segment_bytes) {
    auto segment = base.segments.begin();
    for (const KeySpan& range : base.scope) {
      Bytes at = range.begin;
      for (; segment != base.segments.end() && segment->range.begin < range.end; ++segment) {
        AddPiece({.range = {.begin = at, .end = segment->range.begin}});
        AddPiece(*segment);
        at = segment->range.end;
      }
      AddPiece({.range = {.begin = at, .end = range.end}});
    }
  }

  /// Those up to `to`.
  Status Apply(ByteView block, Timestamp to) {
    ORRERY_ASSIGN_OR_RETURN(std::vector<FeedEvent> events, DecodeFeedEvents(block));
    for (FeedEvent& event : events) {
      if (event.commit > to) continue;
      buffered_bytes_ += kBufferedRowOverheadBytes + event.row_key.size() + event.value.size();
      if (event.kind == FeedEvent::Kind::kReset) {
        rows_.erase(rows_.lower_bound(event.row_key), rows_.lower_bound(event.end));
        erased_.Add({.begin = event.row_key, .end = event.end});
      } else {
        rows_[std::move(event.row_key)] =
            event.kind == FeedEvent::Kind::kPut ? std::optional(std::move(event.value)) : std::nullopt;
      }
    }
    return buffered_bytes_ < kBufferedSegments * segment_bytes_ ? Status::Ok() : Flush(false);
  }

  Result<std::vector<Segment>> Finish() {
    ORRERY_RETURN_IF_ERROR(Flush(true));
    std::vector<Segment> segments;
    for (Piece& piece : pieces_) {
      if (!piece.segment.layers.empty()) segments.push_back(std::move(piece.segment));
    }
    return segments;
  }

 private:
  /// First the erasures, then the layer.
  struct Step {
    SpanSet erased;
    std::optional<Chunk> layer;
  };
  struct Piece {
    Segment segment;  ///< Without layers for keys between the backup's segments.
    std::vector<Step> steps = {};
    uint64_t step_bytes = 0;
  };

  void AddPiece(Segment segment) {
    if (segment.range.begin < segment.range.end) pieces_.push_back({.segment = std::move(segment)});
  }

  /// Events outside of all pieces are outside of the backup's scope.
  Status Flush(bool is_last) {
    for (Piece& piece : std::exchange(pieces_, {})) {
      const KeySpan& range = piece.segment.range;
      Step step;
      for (KeySpan rest = range; !rest.empty();) {
        const std::optional<KeySpan> erased = erased_.FirstIn(rest);
        if (erased) step.erased.Add(*erased);
        rest.begin = erased ? erased->end : rest.end;
      }
      Bytes layer;
      for (auto row = rows_.lower_bound(range.begin); row != rows_.end() && row->first < range.end;
           row = rows_.erase(row)) {
        AppendBackupRow({.key = row->first, .value = row->second}, layer);
      }
      const bool has_changed = !layer.empty() || !step.erased.spans().empty();
      piece.step_bytes += layer.size();
      if ((is_last && (has_changed || !piece.steps.empty())) || piece.step_bytes >= segment_bytes_) {
        ORRERY_RETURN_IF_ERROR(Rewrite(piece, step.erased, layer));
        continue;
      }
      if (!layer.empty()) {
        ORRERY_ASSIGN_OR_RETURN(step.layer, repository_.WriteChunk(id_, layer));
      }
      if (has_changed) piece.steps.push_back(std::move(step));
      pieces_.push_back(std::move(piece));
    }
    rows_.clear();
    erased_ = SpanSet();
    buffered_bytes_ = 0;
    return Status::Ok();
  }

  static Result<Bytes> Change(Bytes rows, const SpanSet& erased, ByteView layer) {
    if (!erased.spans().empty()) {
      Bytes kept;
      BackupRowReader reader(rows);
      while (const std::optional<BackupRow> row = reader.Next()) {
        if (!erased.Covers({.begin = Bytes(row->key), .end = Bytes(row->key) + '\0'})) AppendBackupRow(*row, kept);
      }
      rows = std::move(kept);
    }
    return ApplyLayer(rows, layer);
  }

  /// Adds the piece with its steps and a last one applied, cut into segments of the usual size.
  Status Rewrite(const Piece& piece, const SpanSet& erased, ByteView layer) {
    ORRERY_ASSIGN_OR_RETURN(Bytes rows,
                            piece.segment.layers.empty() ? Bytes() : repository_.ReadSegment(piece.segment));
    for (const Step& step : piece.steps) {
      ORRERY_ASSIGN_OR_RETURN(const Bytes earlier, step.layer ? repository_.ReadChunk(*step.layer) : Bytes());
      ORRERY_ASSIGN_OR_RETURN(rows, Change(std::move(rows), step.erased, earlier));
    }
    ORRERY_ASSIGN_OR_RETURN(rows, Change(std::move(rows), erased, layer));
    KeySpan rest = piece.segment.range;
    BackupRowReader reader(rows);
    size_t begin = 0;
    for (size_t end = 0; const std::optional<BackupRow> row = reader.Next(); end = rows.size() - reader.remaining()) {
      if (end - begin < segment_bytes_) continue;
      const KeySpan range{.begin = std::exchange(rest.begin, Bytes(row->key)), .end = Bytes(row->key)};
      ORRERY_RETURN_IF_ERROR(WritePiece(range, ByteView(rows).substr(begin, end - begin)));
      begin = end;
    }
    return WritePiece(rest, ByteView(rows).substr(begin));
  }

  Status WritePiece(const KeySpan& range, ByteView rows) {
    ORRERY_ASSIGN_OR_RETURN(Segment segment, Summarize(range, rows));
    if (!rows.empty()) {
      ORRERY_ASSIGN_OR_RETURN(segment.layers.emplace_back(), repository_.WriteChunk(id_, rows));
    }
    AddPiece(std::move(segment));
    return Status::Ok();
  }

  Repository& repository_;
  std::string id_;
  size_t segment_bytes_;
  std::vector<Piece> pieces_;  ///< By key; they cover the backup's scope.
  SpanSet erased_;             ///< Before the rows.
  std::map<Bytes, std::optional<Bytes>, std::less<>> rows_;
  size_t buffered_bytes_ = 0;
};

/// Sets the names as of manifest.at, from an interval that ends near it.
void TakeKeyspaces(const Interval& interval, Manifest& manifest) {
  // Format 1 does not say when keyspaces came and went. Those of both ends are kept, and the later one gets a name.
  if (interval.era != 0 || interval.to <= manifest.at) manifest.keyspaces.clear();
  for (const auto& [id, name] : interval.keyspaces) {
    std::erase_if(manifest.keyspaces, [&taken = name](const auto& keyspace) { return keyspace.second == taken; });
    manifest.keyspaces[id] = name;
  }
  for (const KeyspaceLife& life : interval.changed_keyspaces) {
    manifest.keyspaces.erase(life.id);
    if (life.Includes(manifest.at)) manifest.keyspaces[life.id] = life.name;
  }
}

/// Reads the intervals for their chunks, and takes from them the keyspaces and users as of manifest.at.
Result<std::vector<Chunk>> LoadChain(Runtime& runtime, const History& history, const std::vector<IntervalName>& chain,
                                     const JobOptions& options, Manifest& manifest) {
  std::vector<std::vector<Chunk>> by_interval(chain.size());
  std::map<size_t, Interval> last_two;
  const auto load = [&](size_t index) -> Status {
    ORRERY_ASSIGN_OR_RETURN(Interval interval, OffLoop(runtime, [&] { return history.log.Load(chain[index]); }));
    by_interval[index] = std::move(interval.chunks);
    if (index + 2 >= chain.size()) last_two[index] = std::move(interval);
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(ForEachIndex(runtime, chain.size(), options.concurrency, load));
  // A keyspace of the backup that has no name at the moment was deleted in between.
  if (manifest.deleted_keyspaces) {
    for (const auto& [id, name] : manifest.keyspaces) manifest.deleted_keyspaces->insert(id);
  } else {
    manifest.keyspaces_below = manifest.KeyspacesBelow();
  }
  for (auto& [index, interval] : last_two) {
    if (interval.to <= manifest.at) manifest.access = std::move(interval.access);
    if (!manifest.IsPartial()) TakeKeyspaces(interval, manifest);
  }
  std::vector<Chunk> chunks;
  for (std::vector<Chunk>& some : by_interval) std::ranges::move(some, std::back_inserter(chunks));
  return chunks;
}

}  // namespace

Result<Bytes> ScratchOverlay::Get(std::string_view name, size_t bytes_max) {
  Result<Bytes> found = scratch_.Get(name, bytes_max);
  if (found.code() == StatusCode::kNotFound) return location_.Get(name, bytes_max);
  return found;
}

Result<std::vector<ObjectInfo>> ScratchOverlay::List(std::string_view folder) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> upper, scratch_.List(folder));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> lower, location_.List(folder));
  std::vector<ObjectInfo> both;
  std::ranges::set_union(upper, lower, std::back_inserter(both), {}, &ObjectInfo::name, &ObjectInfo::name);
  return both;
}

/// Each interval is applied from its beginning, also where the backup or another interval has those changes: applying
/// them again in order ends in the same state.
Result<Manifest> ReplayChanges(Runtime& runtime, Repository& overlay, const History& history, const BaseBackup& base,
                               Timestamp to, const JobOptions& options) {
  ORRERY_ASSIGN_OR_RETURN(Manifest manifest, OffLoop(runtime, [&] { return overlay.LoadFinished(base.id); }));
  const std::vector<IntervalName> chain = history.Chain(base, to);
  ORRERY_ASSERT(!chain.empty() && chain.back().to >= to);
  manifest.at = to;
  manifest.taken_ms = PhysicalMs(to);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Chunk> chunks, LoadChain(runtime, history, chain, options, manifest));
  uint64_t bytes = 0;
  for (const Chunk& chunk : chunks) bytes += chunk.bytes;
  Pace pace(runtime, options, "replaying changes", bytes);
  SegmentFolder folder(overlay, manifest, options.segment_bytes);
  for (size_t first = 0; first < chunks.size(); first += options.concurrency) {
    std::vector<Bytes> blocks(std::min<size_t>(options.concurrency, chunks.size() - first));
    const auto read = [&](size_t index) -> Status {
      ORRERY_ASSIGN_OR_RETURN(blocks[index],
                              OffLoop(runtime, [&] { return overlay.ReadChunk(chunks[first + index]); }));
      return Status::Ok();
    };
    ORRERY_RETURN_IF_ERROR(ForEachIndex(runtime, blocks.size(), blocks.size(), read));
    for (const Bytes& block : blocks) {
      ORRERY_RETURN_IF_ERROR(OffLoop(runtime, [&] { return folder.Apply(block, to); }));
      ORRERY_RETURN_IF_ERROR(pace.Moved(block.size()));
    }
  }
  ORRERY_ASSIGN_OR_RETURN(manifest.segments, OffLoop(runtime, [&] { return folder.Finish(); }));
  return manifest;
}

}  // namespace orrery::backup
