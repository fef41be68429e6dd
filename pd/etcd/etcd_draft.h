#pragma once

#include <vector>

#include "pd/etcd/etcd_state.h"

namespace orrery {

/// An EtcdState as it will be after a batch of requests. Each request sees its own changes and those of earlier ones.
/// The request being executed is *open* from its first change until Commit or RollBack. The base state must outlive the
/// draft and stay unchanged meanwhile. Only the functions that say so suspend.
class EtcdDraft {
 public:
  using Entry = EtcdHistory::Entry;

  /// No change gets a revision below `floor`.
  explicit EtcdDraft(const EtcdState& base, int64_t floor = 0);

  /// The current revision. It includes the open request, once that has changed a key.
  int64_t revision() const { return head_.revision; }
  int64_t compacted() const { return head_.compacted; }
  /// Whether reads at `revision` are refused, because it is compacted or the revision counter has skipped it.
  bool Lacks(int64_t revision) const { return revision < head_.compacted || base_.RevisionAfterJump(revision) != 0; }
  /// The approximate number of bytes that the changes of keys will take in the log.
  size_t cost() const { return added_.cost(); }
  /// The number of keys that Scan has examined so far, including deleted ones.
  size_t scanned() const { return scanned_; }

  /// Returns the key's current version; null if the key does not exist.
  const Entry* Find(ByteView key) const;
  /// The keys of `range` that exist at `revision`, in order. Suspends like YieldAfterWork.
  std::vector<const Entry*> Scan(EtcdRange range, int64_t revision) const;

  /// Writes a key as part of the open request. kNoSpace, without any change, if the size limits would be exceeded.
  Status Put(ByteView key, ByteView value, int64_t lease);
  /// Deletes a key as part of the open request. Requires: `live` is the key's current version.
  void Delete(const Entry& live);
  /// These end the open request, by keeping or discarding its changes. The next change begins a new revision.
  void Commit() { is_open_ = false; }
  void RollBack();

  /// The TTL that the lease was granted, in seconds; 0 if there is no such lease.
  int64_t TtlOf(int64_t lease) const;
  std::vector<int64_t> Leases() const;
  /// The live keys of a lease, in order. Suspends like YieldAfterWork.
  std::vector<const Entry*> KeysOf(int64_t lease) const;
  /// Creates a lease of `ttl` seconds. kNoSpace if there are too many. Requires: the id is unused, and `ttl` > 0.
  Status Grant(int64_t lease, int64_t ttl);
  /// Deletes the lease and its keys as one request. Requires: the lease exists. Suspends like YieldAfterWork.
  void Revoke(int64_t lease);

  /// Compacts the history up to `revision`. kCompacted if that is done already; kTooLarge for a future revision.
  Status Compact(int64_t revision);
  /// Takes a bounded step towards removing compacted versions. Also compacts the oldest versions while the obsolete
  /// ones exceed `history_bytes_max`.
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
  /// The TTLs in seconds of the leases that this draft changes; 0 if it revokes one.
  std::map<int64_t, int64_t> leases_;
  size_t lease_count_;
  mutable size_t scanned_ = 0;
  /// Every lease and key that this draft has put together, even if the key was changed again or rolled back.
  EtcdState::Attachments attached_;
};

}  // namespace orrery
