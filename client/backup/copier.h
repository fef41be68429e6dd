#pragma once

#include <map>
#include <memory>
#include <vector>

#include "client/backup/job.h"
#include "client/backup/repository.h"

namespace orrery::backup {

/// One consistent state of a database, from which a backup reads key ranges. Many fibers may read at once.
class RowSource {
 public:
  struct Page {
    Bytes rows;  ///< A block of rows in the format of api/backup_rows.h.
    Bytes next;  ///< The key at which to continue. The page covers [range.begin, next), which is not empty.
    bool is_difference = false;  ///< True if `rows` are the puts and deletions since an earlier state.
  };

  virtual ~RowSource() = default;
  /// Returns the first rows of `range`. It stops at the latest after the row that reaches `bytes_max`. Fails with
  /// kCompacted if the state is no longer available. Suspends.
  virtual Result<Page> Read(const KeySpan& range, size_t bytes_max) = 0;
  /// As Read, for a part of a segment of the parent backup. The page counts only if it is a difference from that
  /// backup. Requires: `range` lies in `segment`.
  virtual Result<Page> ReadDifference(const Segment& /*segment*/, const KeySpan& /*range*/, size_t /*bytes_max*/) {
    return Page();
  }
};

/// Chooses between a full and an incremental backup, and whether an unfinished one is resumed.
struct BackupChoice {
  /// If set, the parent is the newest finished backup of the same source, scope and history. The first backup of a new
  /// history is a full one all the same.
  bool incremental = false;
  std::string parent = {};  ///< The id of the parent backup. If it is not empty, it overrides `incremental`.
  bool restart = false;     ///< Begin a new backup even if an unfinished one could be resumed.
};

/// Writes one backup. It reads a source, stores what the parent backup lacks, and saves its progress, so that a later
/// Copier can resume. All functions that return a Status or a Result suspend.
class Copier {
 public:
  static constexpr Duration kSaveEvery = seconds(1);

  /// Resumes the newest backup with the kind, source, scope and history of `wanted`, if that is unfinished and has the
  /// same raw_per_key and parent. Otherwise begins a new one. kNotFound if a parent is needed and there is none;
  /// kCorruption if the parent is damaged. `runtime`, `repository` and `options` must outlive the copier.
  static Result<std::unique_ptr<Copier>> Open(Runtime& runtime, Repository& repository, Manifest wanted,
                                              const BackupChoice& choice, const JobOptions& options);
  Copier(Runtime& runtime, Repository& repository, const JobOptions& options, Manifest draft, Manifest parent);

  /// The manifest being built. The caller sets the fields that describe the source's state: taken_ms, at, era,
  /// keyspaces, access, cut and pins.
  Manifest& draft() { return draft_; }
  /// The parent's manifest without its segments. Its id is empty for a full backup.
  const Manifest& parent() const { return parent_; }
  bool resumed() const { return resumed_; }
  /// Whether this object has copied anything.
  bool has_progressed() const { return has_progressed_; }

  /// Reports that the source now has another state. What was copied is read again, and stored again where it differs.
  void Restart();
  /// Whether all of `range` was copied.
  bool IsDone(const KeySpan& range) const { return Gaps(range).empty(); }
  /// Copies the parts of `range` that are not done yet. `range` must lie in the scope. The work is divided at the
  /// sorted keys `borders`.
  Status Copy(RowSource& source, const KeySpan& range, const std::vector<Bytes>& borders);
  Status Save();
  /// Writes the finished manifest, with the cluster's time by which all rows were read, in milliseconds since 1970, or
  /// 0 if that is unknown. Requires: the whole scope is copied.
  Result<Manifest> Finish(uint64_t saved_ms = 0);

 private:
  struct Piece {
    KeySpan range;
    const Segment* base = nullptr;  ///< The stored segment with exactly this range; null if there is none.
  };

  std::vector<KeySpan> Gaps(const KeySpan& range) const;
  std::vector<Segment> DoneSegments() const;
  void PlanGap(const KeySpan& gap, const std::vector<Bytes>& borders, std::vector<Piece>& pieces) const;
  Status CopyPiece(RowSource& source, const Piece& piece);
  /// Stores a segment of the parent with the source's changes. Returns false if it must be read in full instead.
  Result<bool> CopyDifference(RowSource& source, const Segment& base, size_t bytes_max, Pace& pace);
  Status Store(const KeySpan& range, const Bytes& rows, const Segment* base);
  Status AddDone(const Segment& segment);

  Runtime& runtime_;
  Repository& repository_;
  const JobOptions& options_;
  Manifest draft_;  ///< The manifest being built. Until it is saved, its segments are kept in `done_`.
  Manifest parent_;
  bool resumed_;
  std::map<Bytes, Segment> done_;  ///< The segments copied so far, by their first key.
  std::vector<Segment> bases_;     ///< The draft's outdated segments and, where there are none, the parent's.
  uint64_t expected_bytes_;
  std::optional<Pace> pace_;
  Instant next_save_;
  bool is_saving_ = false;
  bool has_progressed_ = false;
};

}  // namespace orrery::backup
