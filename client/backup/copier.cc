#include "client/backup/copier.h"

#include <algorithm>

#include "client/backup/layers.h"
#include "client/backup/verify.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"

namespace orrery::backup {
namespace {

constexpr TunableDuration kProgressInterval("timeout.backup.progress", Copier::kSaveEvery, milliseconds(5));

/// A restore reads all layers of a segment. Beyond these bounds the segment is stored whole again.
constexpr TunableSize kLayersMax("size.backup.layers", 16);
constexpr uint64_t kLayerBytesPerRowByteMax = 2;
/// Saving takes at most about a tenth of the time, however long the manifest is.
constexpr int kWorkPerSave = 10;

/// `upper`, and those of `lower` that overlap none of them. All are in key order.
std::vector<Segment> Overlay(std::vector<Segment> upper, std::vector<Segment> lower) {
  std::erase_if(lower, [&upper](const Segment& segment) {
    const auto next = std::partition_point(upper.begin(), upper.end(),
                                           [&](const Segment& one) { return one.range.end <= segment.range.begin; });
    return next != upper.end() && next->range.begin < segment.range.end;
  });
  std::move(lower.begin(), lower.end(), std::back_inserter(upper));
  std::sort(upper.begin(), upper.end(),
            [](const Segment& a, const Segment& b) { return a.range.begin < b.range.begin; });
  return upper;
}

bool HasSameSource(const Manifest& a, const Manifest& b) {
  return a.kind == b.kind && a.source == b.source && a.scope == b.scope;
}

/// A keyspace has another number after it was created again, and may have one after a restore.
bool AreOfSameKeyspaceName(const Manifest& a, const Manifest& b) {
  return a.kind == b.kind && a.source == b.source && a.IsPartial() && b.IsPartial() && !a.keyspaces.empty() &&
         !b.keyspaces.empty() && a.keyspaces.begin()->second == b.keyspaces.begin()->second;
}

/// An empty manifest for a full backup. Blocks.
Result<Manifest> FindParent(Repository& repository, const std::vector<BackupName>& names, const Manifest& wanted,
                            const BackupChoice& choice) {
  if (!choice.parent.empty()) {
    ORRERY_ASSIGN_OR_RETURN(Manifest parent, repository.LoadFinished(choice.parent));
    if (parent.kind == wanted.kind) return parent;
    return Status(StatusCode::kInvalidArgument, "backup " + parent.id + " is of another kind of database");
  }
  if (!choice.incremental) return Manifest();
  bool has_other_history = false;
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    if (!name->finished) continue;
    ORRERY_ASSIGN_OR_RETURN(Manifest parent, repository.Load(*name));
    if (HasSameSource(parent, wanted) && parent.history == wanted.history) return parent;
    has_other_history |= HasSameSource(parent, wanted) || AreOfSameKeyspaceName(parent, wanted);
  }
  if (has_other_history) return Manifest();
  return Status(StatusCode::kNotFound, "an incremental backup needs a parent backup, and " + repository.Describe() +
                                           " holds none of this data: take a full backup first");
}

/// Whether the error is about a backup's objects, and not about the way to them.
bool ShowsUnusableBackup(StatusCode code) {
  return code == StatusCode::kCorruption || code == StatusCode::kNotFound || code == StatusCode::kTooLarge ||
         code == StatusCode::kVersionMismatch;
}

/// Blocks.
Result<std::optional<Manifest>> FindResumable(Repository& repository, const std::vector<BackupName>& names,
                                              const Manifest& wanted) {
  if (std::ranges::all_of(names, &BackupName::finished)) return std::optional<Manifest>();
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    Result<Manifest> draft = repository.Load(*name);
    if (ShowsUnusableBackup(draft.code())) continue;
    ORRERY_RETURN_IF_ERROR(draft.status());
    if (!HasSameSource(*draft, wanted) || draft->history != wanted.history) continue;
    if (name->finished || draft->parent != wanted.parent || draft->raw_per_key != wanted.raw_per_key) break;
    const Status present = repository.CheckPresent(*draft);
    if (ShowsUnusableBackup(present.code())) break;
    ORRERY_RETURN_IF_ERROR(present);
    return std::optional(*std::move(draft));
  }
  return std::optional<Manifest>();
}

/// Stores `rows`, as a layer on `base` if that is worth it. Blocks.
Result<Segment> WriteSegment(Repository& repository, const std::string& id, const KeySpan& range, ByteView rows,
                             const Segment* base) {
  ORRERY_ASSIGN_OR_RETURN(Segment segment, Summarize(range, rows));
  if (rows.empty()) return segment;
  if (base != nullptr && base->digest == segment.digest) return *base;
  Bytes layer;
  if (base != nullptr && !base->layers.empty() && !kLayersMax.ReachedBy(base->layers.size())) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes before, repository.ReadSegment(*base));
    ORRERY_ASSIGN_OR_RETURN(layer, Difference(before, rows));
    uint64_t bytes = layer.size();
    for (const Chunk& chunk : base->layers) bytes += chunk.bytes;
    if (layer.size() < rows.size() && bytes < kLayerBytesPerRowByteMax * rows.size()) segment.layers = base->layers;
  }
  ORRERY_ASSIGN_OR_RETURN(Chunk chunk, repository.WriteChunk(id, segment.layers.empty() ? rows : ByteView(layer)));
  segment.layers.push_back(std::move(chunk));
  return segment;
}

}  // namespace

Result<std::unique_ptr<Copier>> Copier::Open(Runtime& runtime, Repository& repository, Manifest wanted,
                                             const BackupChoice& choice, const JobOptions& options) {
  ORRERY_ASSERT(options.concurrency > 0 && options.segment_bytes <= Manifest::kSegmentBytesMax / 8);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<BackupName> names, OffLoop(runtime, [&] { return repository.List(); }));
  ORRERY_ASSIGN_OR_RETURN(Manifest parent,
                          OffLoop(runtime, [&] { return FindParent(repository, names, wanted, choice); }));
  wanted.parent = parent.id;
  if (!parent.id.empty()) ORRERY_RETURN_IF_ERROR(OffLoop(runtime, [&] { return repository.CheckPresent(parent); }));
  std::optional<Manifest> resumable;
  if (!choice.restart) {
    ORRERY_ASSIGN_OR_RETURN(resumable, OffLoop(runtime, [&] { return FindResumable(repository, names, wanted); }));
  }
  if (resumable) {
    ORRERY_PROBE(runtime.probes, "backup.resumed");
    return std::make_unique<Copier>(runtime, repository, options, *std::move(resumable), std::move(parent));
  }
  // Ids keep their order even if this machine's clock is behind another's.
  const uint64_t start_ms =
      std::max(WallMs(runtime), names.empty() ? 0 : TimeOfBackupId(names.back().id).value_or(0) + 1);
  wanted.id =
      MakeBackupId(start_ms, static_cast<uint16_t>(runtime.random.Split("backup id").Split(start_ms).NextU64()));
  return std::make_unique<Copier>(runtime, repository, options, std::move(wanted), std::move(parent));
}

Copier::Copier(Runtime& runtime, Repository& repository, const JobOptions& options, Manifest draft, Manifest parent)
    : runtime_(runtime),
      repository_(repository),
      options_(options),
      draft_(std::move(draft)),
      parent_(std::move(parent)),
      resumed_(draft_.saved_ms != 0),
      expected_bytes_(SizesOf(parent_).bytes),
      next_save_(runtime.clock.Now() + kProgressInterval.Get()) {
  bases_ = Overlay(draft_.outdated, std::exchange(parent_.segments, {}));
  pace_.emplace(runtime_, options_, "backing up", expected_bytes_);
  pace_->Skipped(SizesOf(draft_).bytes);
  for (Segment& segment : std::exchange(draft_.segments, {})) done_.emplace(segment.range.begin, std::move(segment));
}

std::vector<Segment> Copier::DoneSegments() const {
  std::vector<Segment> segments;
  segments.reserve(done_.size());
  for (const auto& [begin, segment] : done_) segments.push_back(segment);
  return segments;
}

void Copier::Restart() {
  if (done_.empty()) return;
  ORRERY_PROBE(runtime_.probes, "backup.restarted");
  draft_.outdated = Overlay(DoneSegments(), std::move(draft_.outdated));
  bases_ = Overlay(DoneSegments(), std::move(bases_));
  done_.clear();
  pace_.emplace(runtime_, options_, "backing up", expected_bytes_);
}

std::vector<KeySpan> Copier::Gaps(const KeySpan& range) const {
  std::vector<KeySpan> gaps;
  Bytes at = range.begin;
  auto done = done_.upper_bound(at);
  if (done != done_.begin()) --done;
  for (; done != done_.end() && done->first < range.end; ++done) {
    if (at < done->first) gaps.push_back({.begin = at, .end = done->first});
    at = std::max(at, done->second.range.end);
  }
  if (at < range.end) gaps.push_back({.begin = at, .end = range.end});
  return gaps;
}

void Copier::PlanGap(const KeySpan& gap, const std::vector<Bytes>& borders, std::vector<Piece>& pieces) const {
  Bytes at = gap.begin;
  const auto add_new_up_to = [&](const Bytes& end) {
    while (at < end) {
      const auto border = std::upper_bound(borders.begin(), borders.end(), at);
      const Bytes& next = border == borders.end() ? end : std::min(*border, end);
      pieces.push_back({.range = {.begin = std::exchange(at, next), .end = next}});
    }
  };
  auto base = std::partition_point(bases_.begin(), bases_.end(),
                                   [&](const Segment& segment) { return segment.range.begin < gap.begin; });
  for (; base != bases_.end() && base->range.end <= gap.end; ++base) {
    add_new_up_to(base->range.begin);
    pieces.push_back({.range = base->range, .base = &*base});
    at = base->range.end;
  }
  add_new_up_to(gap.end);
}

Status Copier::Copy(RowSource& source, const KeySpan& range, const std::vector<Bytes>& borders) {
  std::vector<Piece> pieces;
  for (const KeySpan& gap : Gaps(range)) PlanGap(gap, borders, pieces);
  return ForEachIndex(runtime_, pieces.size(), options_.concurrency,
                      [&](size_t index) { return CopyPiece(source, pieces[index]); });
}

Status Copier::CopyPiece(RowSource& source, const Piece& piece) {
  ORRERY_ASSERT(pace_.has_value());
  Pace& pace = *pace_;  // NOLINT(bugprone-unchecked-optional-access): asserted.
  KeySpan rest = piece.range;
  const Segment* base = piece.base;
  Bytes rows;
  while (rest.begin < rest.end) {
    const Bytes begin = rest.begin;
    // A segment may grow to twice the size before it is divided, and so loses its parent's chunks. One that a large
    // value has made larger stays whole too.
    const size_t usual = options_.segment_bytes;
    const size_t bytes_max = base == nullptr ? usual : std::clamp<size_t>(base->bytes + 1, 2 * usual, 4 * usual);
    if (base != nullptr) {
      ORRERY_ASSIGN_OR_RETURN(const bool is_copied, CopyDifference(source, *base, bytes_max, pace));
      if (is_copied) break;
    }
    rows.clear();
    while (rest.begin < rest.end && rows.size() < bytes_max) {
      ORRERY_ASSIGN_OR_RETURN(RowSource::Page page, source.Read(rest, pace.request_bytes()));
      ORRERY_ASSERT(rest.begin < page.next && page.next <= rest.end);
      rows += page.rows;
      rest.begin = std::move(page.next);
      ORRERY_RETURN_IF_ERROR(pace.Moved(page.rows.size()));
    }
    if (rest.begin < rest.end) base = nullptr;
    ORRERY_RETURN_IF_ERROR(Store({.begin = begin, .end = rest.begin}, rows, base));
  }
  return Status::Ok();
}

Result<bool> Copier::CopyDifference(RowSource& source, const Segment& base, size_t bytes_max, Pace& pace) {
  // An outdated segment shows another state than the parent's.
  const auto begin_of = [](const Segment& segment) { return ByteView(segment.range.begin); };
  if (std::ranges::binary_search(draft_.outdated, begin_of(base), {}, begin_of)) return false;
  Bytes difference;
  for (KeySpan rest = base.range; rest.begin < rest.end;) {
    ORRERY_ASSIGN_OR_RETURN(RowSource::Page page, source.ReadDifference(base, rest, pace.request_bytes()));
    ORRERY_RETURN_IF_ERROR(pace.Moved(page.rows.size()));
    difference += page.rows;
    if (!page.is_difference || difference.size() >= bytes_max) return false;
    rest.begin = std::move(page.next);
  }
  if (!difference.empty()) {
    const auto apply = [&]() -> Result<Bytes> {
      ORRERY_ASSIGN_OR_RETURN(const Bytes before, repository_.ReadSegment(base));
      return ApplyLayer(before, difference);
    };
    ORRERY_ASSIGN_OR_RETURN(const Bytes rows, OffLoop(runtime_, apply));
    if (rows.size() >= bytes_max) return false;
    ORRERY_PROBE(runtime_.probes, "backup.difference_applied");
    pace.Skipped(rows.size() - std::min(rows.size(), difference.size()));
    ORRERY_RETURN_IF_ERROR(Store(base.range, rows, &base));
    return true;
  }
  ORRERY_PROBE(runtime_.probes, "backup.segment_not_read");
  pace.Skipped(base.bytes);
  ORRERY_RETURN_IF_ERROR(AddDone(base));
  return true;
}

Status Copier::Store(const KeySpan& range, const Bytes& rows, const Segment* base) {
  ORRERY_ASSIGN_OR_RETURN(const Segment segment,
                          OffLoop(runtime_, [&] { return WriteSegment(repository_, draft_.id, range, rows, base); }));
  if (base != nullptr && !rows.empty() && segment == *base) {
    ORRERY_PROBE(runtime_.probes, "backup.segment_unchanged");
  } else if (segment.layers.size() > 1) {
    ORRERY_PROBE(runtime_.probes, "backup.segment_layered");
  }
  return AddDone(segment);
}

Status Copier::AddDone(const Segment& segment) {
  done_.emplace(segment.range.begin, segment);
  has_progressed_ = true;
  return is_saving_ || runtime_.clock.Now() < next_save_ ? Status::Ok() : Save();
}

Status Copier::Save() {
  const Instant began = runtime_.clock.Now();
  Manifest progress = draft_;
  progress.segments = DoneSegments();
  progress.saved_ms = std::max<uint64_t>(WallMs(runtime_), 1);
  is_saving_ = true;
  Status saved = OffLoop(runtime_, [&] { return repository_.SaveUnfinished(progress); });
  is_saving_ = false;
  const Instant now = runtime_.clock.Now();
  next_save_ = now + std::max(kProgressInterval.Get(), kWorkPerSave * (now - began));
  return saved;
}

Result<Manifest> Copier::Finish(uint64_t saved_ms) {
  for (const KeySpan& range : draft_.scope) ORRERY_ASSERT(IsDone(range));
  Manifest manifest = draft_;
  manifest.segments = DoneSegments();
  std::erase_if(manifest.segments, [](const Segment& segment) { return segment.layers.empty(); });
  manifest.saved_ms = saved_ms;
  manifest.cut = 0;
  manifest.pins.clear();
  manifest.outdated.clear();
  // Nothing locks a bucket: somebody may have removed a parent meanwhile.
  ORRERY_RETURN_IF_ERROR(OffLoop(runtime_, [&] { return repository_.CheckPresent(manifest); }));
  ORRERY_RETURN_IF_ERROR(OffLoop(runtime_, [&] { return repository_.SaveFinished(manifest); }));
  return manifest;
}

}  // namespace orrery::backup
