#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "embedded/recent_commits.h"
#include "embedded/timeline.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/wait_queue.h"
#include "storage/committer.h"

namespace orrery {

struct Runtime;

}  // namespace orrery

namespace orrery::embedded {

/// What happens to one key.
struct Change {
  Bytes key;
  std::optional<Bytes> payload;  ///< nullopt: the key goes.
  /// The row that stands there at Write::seen. Needed where old versions are kept, see Writer::keeps_versions.
  std::optional<Bytes> before = {};
  bool only_if_expired = false;  ///< Else nothing happens to the key.
};

/// What somebody wants to change, all or nothing.
struct Write {
  std::vector<Change> changes;  ///< Each key once.
  /// As of when the caller has read.
  Moment seen;
  /// Neither these nor the keys of `changes` may have been changed since then, else kConflict. nullopt: no matter.
  std::optional<std::vector<Bytes>> relies_on = {};
  /// Rows of the database itself that are of no use any more.
  std::vector<std::pair<ColumnFamily, Bytes>> useless = {};
  /// Versions that were replaced before it may be gone with them. Zero: none is.
  Timestamp kept_since = {};
};

struct WriterOptions {
  bool sync = true;            ///< Whether a write is on the disk before it is acknowledged and seen.
  bool keeps_versions = true;  ///< Whether what is replaced is kept.
  Timestamp kept_since;        ///< As stored.
};

/// The only writer of a database: one fiber that takes all that waits, puts it in an order, decides, and makes it
/// durable with one fsync; meanwhile the next ones gather. Readers see a group once it is durable. Owned by Core.
class Writer {
 public:
  /// The commit's timestamp. kConflict, or the reason why nothing is written any more: it had no effect.
  /// kUnknownOutcome: the disk failed underneath; it may be there after the next open.
  using Done = std::function<void(const Result<Timestamp>&)>;

  /// All outlive it.
  Writer(Runtime& runtime, std::shared_ptr<Engine> engine, std::shared_ptr<void> world, Committer& committer,
         Timeline& timeline, const WriterOptions& options);
  /// Who waits gets no answer.
  ~Writer();

  /// `done` is called later, from a fiber: it must not suspend. Never suspends.
  void Submit(Write write, Done done);
  bool keeps_versions() const { return options_.keeps_versions; }

 private:
  struct Waiter {
    Write write;
    Done done;
    std::optional<Result<Timestamp>> outcome = {};
  };

  void Run();
  std::vector<Waiter> TakeGroup();
  void CommitGroup(std::vector<Waiter>& group);
  /// kConflict or an error of the engine. Fills in what the keys hold.
  Status Decide(Write& write);
  Result<bool> Changed(ByteView key, Timestamp since);
  /// The newest row, those of this group included. Suspends.
  Result<std::optional<Bytes>> Current(ByteView key);
  /// May suspend.
  void Gather(const Write& write, Timestamp commit);
  /// Hands what is gathered to the engine. Suspends.
  Status Apply();
  std::shared_ptr<const State> MakeState(Timestamp newest) const;

  Runtime& runtime_;
  const std::shared_ptr<Engine> engine_;
  const std::shared_ptr<void> world_;
  Committer& committer_;
  Timeline& timeline_;
  WriterOptions options_;
  RecentCommits recent_;
  std::deque<Waiter> queue_;
  WriteBatch gathered_;
  Status failure_;
  WaitQueue work_{"embedded writer: work"};
  Task fiber_;
};

}  // namespace orrery::embedded
