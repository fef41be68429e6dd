#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "pd/etcd/etcd_command.h"

namespace orrery {

/// The costs (EtcdVersion::cost) of the keys that exist now.
struct EtcdUsage {
  size_t bytes = 0;
  size_t key_bytes = 0;  ///< Without the values.

  /// `before` is the key's live version, or null.
  void Replace(const EtcdVersion* before, const EtcdVersion& after);
};

/// The keys and leases that etcd's clients keep in the placement driver, with their recent history. A function of the
/// log and a value; never suspends.
class EtcdState {
 public:
  /// Receives the rows that change; without a value the row is deleted.
  using RowSink = FunctionRef<void(ByteView name, std::optional<ByteView> value)>;
  using Attachments = std::set<std::pair<int64_t, Bytes>>;

  /// `rows` holds what DecodeEtcdRow has made of all rows. kCorruption if they contradict each other.
  static Result<EtcdState> FromRows(EtcdCommand rows);

  const EtcdHead& head() const { return head_; }
  const EtcdHistory& history() const { return history_; }
  const EtcdUsage& usage() const { return usage_; }
  /// TTLs in seconds by id.
  const std::map<int64_t, int64_t>& leases() const { return leases_; }
  /// Each live key that has a lease, after the id of that.
  const Attachments& attachments() const { return attachments_; }

  /// Null if the key did not exist at `revision`. Requires: `revision` is not compacted.
  const EtcdHistory::Entry* FindLive(ByteView key, int64_t revision) const;

  /// The next revision after `revision` if the revisions jump over it, and otherwise 0. A client can have seen such a
  /// revision only in another history. The last one of a jump does not count: it names the state before the next.
  int64_t RevisionAfterJump(int64_t revision) const;

  /// kConflict: it was built on another state, and had no effect. kCorruption: no leader can have built it.
  Status Apply(EtcdCommand command, RowSink rows);
  /// The whole state as rows: equal states give equal rows, and one that never changed gives none.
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
