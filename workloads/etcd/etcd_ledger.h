#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "api/proto/etcdserverpb.pb.h"
#include "runtime/base/bytes.h"

namespace orrery {

/// Records and checks what clients have seen of an etcd store in which every put has a value of its own. Revisions
/// order all changes, so the operations are linearizable if all agree on the keys at each revision, and no reply has an
/// older revision than was seen before its request. Errors are kCorruption, with the violation. Nothing suspends.
class EtcdLedger {
 public:
  using Keys = std::map<Bytes, etcdserverpb::KeyValue>;

  /// Begins the values of a restore, which may put them more than once.
  static constexpr ByteView kRepeatable = "restored ";
  /// Is part of the keys of generated requests, which do the same.
  static constexpr ByteView kGenerated = "generated/";

  /// Only the workload writes the keys that begin with `own_prefix`, and they have no leases.
  explicit EtcdLedger(Bytes own_prefix) : own_prefix_(std::move(own_prefix)) {}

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

  /// Every put of an own key must be noted before it is sent.
  void NotePutSent(const Bytes& key, const Bytes& value) { puts_.emplace(key, value); }
  /// It was acknowledged with `revision`.
  Status NotePutDone(const Bytes& key, const Bytes& value, int64_t revision);
  /// It was refused, or its comparison failed.
  void NotePutVoid(const Bytes& key, const Bytes& value) { puts_.erase({key, value}); }
  /// The same for a deletion of [begin, end). Returns its number.
  size_t NoteDeletionSent(Bytes begin, Bytes end);
  /// It took effect at `revision`; 0: it found no keys.
  void NoteDeletionDone(size_t number, int64_t revision) { deletions_.at(number).revision = revision; }

  void NoteCompactionSent(int64_t revision) { compactions_.insert(revision); }
  /// Whether a read at `revision` may be refused: a compaction beyond it was sent, or revisions may have jumped over
  /// it.
  bool MayLack(int64_t revision) const;
  /// Whether the compaction at `revision` that was sent may find its work done.
  bool MayBeCompactedTwice(int64_t revision) const;
  /// Whether a compaction or a jump explains that watchers before `revision` are cancelled.
  bool MayCancelWatcher(int64_t revision) const;

 private:
  struct Deletion {
    Bytes begin;
    Bytes end;
    std::optional<int64_t> revision = std::nullopt;  ///< Empty: its outcome is unknown.
  };
  using Known = std::map<int64_t, Keys>;

  /// Every own key that vanishes between the two needs a deletion in between.
  Status CheckDeletions(const Known::value_type& earlier, const Known::value_type& later) const;
  /// The newest acknowledged put of each own key is there, unless a later put or a deletion explains why not.
  Status CheckPuts(const Known::value_type& state) const;
  bool MayBeDeleted(const Bytes& key, int64_t after, int64_t up_to) const;
  /// Moves a watcher to just before `revision`, if that is one at which revisions go on after a jump.
  Status NoteJump(int64_t& position, int64_t revision);

  Bytes own_prefix_;
  std::set<std::pair<Bytes, Bytes>> puts_;        ///< The keys and values that may take effect.
  std::map<Bytes, std::set<int64_t>> done_puts_;  ///< Their revisions, by key.
  std::vector<Deletion> deletions_;
  Known known_;
  std::map<Bytes, int64_t> written_at_;  ///< By value.
  std::multiset<int64_t> compactions_;   ///< All that were sent.
  int64_t highest_ = 0;
};

}  // namespace orrery
