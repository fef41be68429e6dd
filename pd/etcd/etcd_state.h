#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "pd/etcd/etcd_command.h"

namespace orrery {

/// The total size (EtcdVersion::cost) of the keys that exist now.
struct EtcdUsage {
  size_t bytes = 0;
  size_t key_bytes = 0;  ///< The size without the values.

  /// Accounts for a change of one key. `before` is its live version, or null if it did not exist.
  void Replace(const EtcdVersion* before, const EtcdVersion& after);
};

/// The keys and leases that etcd's clients keep in PD, with their recent history. It is a plain value that depends only
/// on PD's log, and never suspends.
class EtcdState {
 public:
  /// Receives each row that changes. An absent `value` means that the row is deleted.
  using RowSink = FunctionRef<void(ByteView name, std::optional<ByteView> value)>;
  using Attachments = std::set<std::pair<int64_t, Bytes>>;

  /// Rebuilds the state from `rows`, into which DecodeEtcdRow has read all rows. kCorruption if they are inconsistent.
  static Result<EtcdState> FromRows(EtcdCommand rows);

  const EtcdHead& head() const { return head_; }
  const EtcdHistory& history() const { return history_; }
  const EtcdUsage& usage() const { return usage_; }
  /// The granted TTLs in seconds, by lease id.
  const std::map<int64_t, int64_t>& leases() const { return leases_; }
  /// The pairs of lease id and key, for all live keys that have a lease.
  const Attachments& attachments() const { return attachments_; }

  /// Null if the key did not exist at `revision`. Requires: `revision` is not compacted.
  const EtcdHistory::Entry* FindLive(ByteView key, int64_t revision) const;

  /// If the revision counter has skipped `revision`, returns the next revision that exists, and otherwise 0. A client
  /// can have seen a skipped revision only before a restore or rollback. The last revision of a skipped range also
  /// gives 0, because it names the state before the next change.
  int64_t RevisionAfterJump(int64_t revision) const;

  /// Applies the command, and passes the changed rows to `rows`. kConflict, without effect, if it was built on another
  /// state; kCorruption if its revisions are out of order.
  Status Apply(EtcdCommand command, RowSink rows);
  /// Visits the whole state as rows. Equal states give equal rows, and a state that never changed gives none.
  void VisitRows(RowSink visit) const;

 private:
  Status CheckFollows(const EtcdCommand& command) const;
  void Take(EtcdCommand& command, RowSink rows);

  EtcdHead head_;
  EtcdHistory history_;
  EtcdUsage usage_;
  std::map<int64_t, int64_t> leases_;
  Attachments attachments_;
};

}  // namespace orrery
