#pragma once

#include <map>
#include <memory>
#include <vector>

#include "client/backup/job.h"
#include "client/backup/repository.h"

namespace orrery::backup {

/// One state of a database, read by key. Many fibers may read at once.
class RowSource {
 public:
  struct Page {
    Bytes rows;  ///< As in api/backup_rows.h.
    Bytes next;  ///< The page covers [range.begin, next), which is not empty.
  };

  virtual ~RowSource() = default;
  /// The first rows of `range`, ending with the one that reaches `bytes_max`, or earlier. kCompacted: the state is
  /// gone. Suspends.
  virtual Result<Page> Read(const KeySpan& range, size_t bytes_max) = 0;
};

/// Which backup to write.
struct BackupChoice {
  /// Its parent is the newest finished backup of the same source, scope and history. The first of a later history is
  /// a full one.
  bool incremental = false;
  std::string parent = {};  ///< Or this one.
  bool restart = false;     ///< Begin a new backup even if an unfinished one could be resumed.
};

/// Writes one backup: reads a source, stores what its parent lacks, and saves how far it has come, so that a later
/// Copier resumes it. All functions that return a Status or a Result suspend.
class Copier {
 public:
  static constexpr Duration kSaveEvery = seconds(1);

  /// Resumes the newest backup of the kind, source, scope and history of `wanted` if it is unfinished and has the same
  /// raw_per_key and parent; else begins one. kNotFound: there is no parent. kCorruption: it is damaged. The references
  /// outlive the copier.
  static Result<std::unique_ptr<Copier>> Open(Runtime& runtime, Repository& repository, Manifest wanted,
                                              const BackupChoice& choice, const JobOptions& options);
  Copier(Runtime& runtime, Repository& repository, const JobOptions& options, Manifest draft, Manifest parent);

  /// The caller sets the fields that describe the state: taken_ms, at, era, keyspaces, access, cut and pins.
  Manifest& draft() { return draft_; }
  bool resumed() const { return resumed_; }
  /// Whether this object has copied anything.
  bool has_progressed() const { return has_progressed_; }

  /// From now on the source has another state. What was copied is read again, and stored again where it differs.
  void Restart();
  /// Whether all of `range` was copied.
  bool IsDone(const KeySpan& range) const { return Gaps(range).empty(); }
  /// Copies what is not done of `range`, which lies in the scope. Work is divided at `borders`, which are in order.
  Status Copy(RowSource& source, const KeySpan& range, const std::vector<Bytes>& borders);
  Status Save();
  /// Writes the manifest, with `saved_ms`. Requires: all of the scope is done.
  Result<Manifest> Finish(uint64_t saved_ms = 0);

 private:
  struct Piece {
    KeySpan range;
    const Segment* base = nullptr;  ///< What the repository has of exactly this range.
  };

  std::vector<KeySpan> Gaps(const KeySpan& range) const;
  std::vector<Segment> DoneSegments() const;
  void PlanGap(const KeySpan& gap, const std::vector<Bytes>& borders, std::vector<Piece>& pieces) const;
  Status CopyPiece(RowSource& source, const Piece& piece);
  Status Store(const KeySpan& range, const Bytes& rows, const Segment* base);

  Runtime& runtime_;
  Repository& repository_;
  const JobOptions& options_;
  Manifest draft_;  ///< Its segments stand in `done_` meanwhile.
  bool resumed_;
  std::map<Bytes, Segment> done_;  ///< By their first key.
  std::vector<Segment> bases_;     ///< The draft's outdated segments and, where there are none, the parent's.
  uint64_t expected_bytes_;
  std::optional<Pace> pace_;
  Instant next_save_;
  bool is_saving_ = false;
  bool has_progressed_ = false;
};

}  // namespace orrery::backup
