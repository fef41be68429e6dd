#pragma once

#include <vector>

#include "pd/etcd/etcd_state.h"

namespace orrery {

/// An EtcdState as it will be after a batch of requests: each request sees the changes of those before it, and its own.
/// The state outlives the draft, and does not change meanwhile. Only what says so suspends.
class EtcdDraft {
 public:
  using Entry = EtcdHistory::Entry;

  /// No change gets a revision below `floor`.
  explicit EtcdDraft(const EtcdState& base, int64_t floor = 0);

  /// Includes the open request, once that has changed a key.
  int64_t revision() const { return head_.revision; }
  int64_t compacted() const { return head_.compacted; }
  /// Whether reads at `revision` are refused: it is compacted, or the revisions have jumped over it.
  bool Lacks(int64_t revision) const { return revision < head_.compacted || base_.RevisionAfterJump(revision) != 0; }
  /// Bytes that the changes of keys will take in the log, roughly.
  size_t cost() const { return added_.cost(); }
  /// The keys that Scan has looked at, deleted ones too.
  size_t scanned() const { return scanned_; }

  /// Null if the key does not exist now.
  const Entry* Find(ByteView key) const;
  /// The keys of `range` that exist at `revision`, in order. Suspends like YieldAfterWork.
  std::vector<const Entry*> Scan(EtcdRange range, int64_t revision) const;

  /// Both belong to the open request. kNoSpace: the keys would grow beyond the limits, and nothing was changed.
  Status Put(ByteView key, ByteView value, int64_t lease);
  /// Requires: `live` is the present version of its key.
  void Delete(const Entry& live);
  /// Each ends the open request: the next change has a new revision.
  void Commit() { is_open_ = false; }
  void RollBack();

  /// In seconds; 0 if there is no such lease.
  int64_t TtlOf(int64_t lease) const;
  std::vector<int64_t> Leases() const;
  /// The live keys of a lease, in order. Suspends like YieldAfterWork.
  std::vector<const Entry*> KeysOf(int64_t lease) const;
  /// kNoSpace: there are too many. Requires: there is no such lease, and `ttl` is above 0.
  Status Grant(int64_t lease, int64_t ttl);
  /// Deletes its keys as one request. Requires: the lease exists. Suspends like YieldAfterWork.
  void Revoke(int64_t lease);

  /// kCompacted, or kTooLarge for a future revision.
  Status Compact(int64_t revision);
  /// Takes a bounded step towards freeing what is compacted, and towards a history of at most `history_bytes_max`.
  void Tidy(size_t history_bytes_max);

  bool has_changes() const;
  /// Requires: no request is open.
  EtcdCommand ToCommand() const;

 private:
  void Append(const Entry* before, EtcdVersion version);

  const EtcdState& base_;
  const int64_t floor_;
  EtcdHead head_;
  int64_t revision_before_open_ = 0;
  EtcdUsage usage_;
  EtcdUsage usage_before_open_;
  bool is_open_ = false;
  EtcdHistory added_;
  std::map<int64_t, int64_t> leases_;  ///< As in EtcdCommand.
  size_t lease_count_;
  mutable size_t scanned_ = 0;
  EtcdState::Attachments attached_;  ///< Every key that was put with a lease here, whatever became of it.
};

}  // namespace orrery
