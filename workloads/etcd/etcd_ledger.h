#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "api/proto/etcdserverpb.pb.h"
#include "runtime/base/bytes.h"

namespace orrery {

/// What clients have seen of an etcd store in which every put has a value of its own. Revisions order all changes, so
/// the operations are linearizable if all agree on the keys at each revision, and no reply has an older revision than
/// was seen before its request. Errors are kCorruption, with the violation. Nothing suspends.
class EtcdLedger {
 public:
  using Keys = std::map<Bytes, etcdserverpb::KeyValue>;

  /// Begins the values of a restore, which may put them more than once.
  static constexpr ByteView kRepeatable = "restored ";

  /// What a put at `revision` makes of `keys`.
  static void Put(Keys& keys, const etcdserverpb::PutRequest& put, int64_t revision);

  const std::map<int64_t, Keys>& known() const { return known_; }
  /// In any reply or event so far.
  int64_t highest() const { return highest_; }

  /// `floor`: highest() when the request was sent.
  Status NoteReply(int64_t floor, int64_t revision);
  Status NoteKeys(int64_t revision, const Keys& keys);
  /// A response to a watcher of all keys, which has got everything up to `position` and is moved on. Requires: the keys
  /// at `position` are known.
  Status NoteEvents(const etcdserverpb::WatchResponse& response, int64_t& position);

  void NoteCompactionSent(int64_t revision) { compactions_.insert(revision); }
  /// Whether a read at `revision` may be refused: a compaction beyond it was sent, or revisions may have jumped over
  /// it.
  bool MayLack(int64_t revision) const;
  /// Whether the compaction at `revision` that was sent may find its work done.
  bool MayBeCompactedTwice(int64_t revision) const;
  /// Whether a compaction or a jump explains that watchers before `revision` are cancelled.
  bool MayCancelWatcher(int64_t revision) const;

 private:
  /// Moves a watcher to just before `revision`, if that is one at which revisions go on after a jump.
  Status NoteJump(int64_t& position, int64_t revision);

  std::map<int64_t, Keys> known_;
  std::map<Bytes, int64_t> written_at_;  ///< By value.
  std::multiset<int64_t> compactions_;   ///< All that were sent.
  int64_t highest_ = 0;
};

}  // namespace orrery
