#pragma once

#include <cstdint>
#include <memory>

#include "pd/etcd/etcd_state.h"
#include "runtime/base/random.h"

namespace orrery {

/// The watchers of one member that have seen all revisions, by their ranges of keys. A change costs the logarithm of
/// their number, plus that again for each watcher of its key. Nothing suspends.
class EtcdWatchIndex {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    /// The watcher has left the index, and has missed nothing before `revision`. Must not use the index.
    virtual void Resume(int64_t id, int64_t revision) = 0;
  };

  /// `random` only balances the tree.
  explicit EtcdWatchIndex(Random random);
  ~EtcdWatchIndex();
  EtcdWatchIndex(const EtcdWatchIndex&) = delete;
  EtcdWatchIndex& operator=(const EtcdWatchIndex&) = delete;

  /// Looks at a bounded number of new changes, and resumes the watchers of their keys. Resumes all if it cannot tell.
  /// True: it has caught up with `state`.
  bool Dispatch(const EtcdState& state);
  /// Returns a ticket, which is not 0. `owner` and the bytes of `range` stay until the watcher has left. Requires: the
  /// index and the watcher have caught up with the same state.
  uint64_t Add(EtcdRange range, Owner& owner, int64_t id);
  /// Requires: it is in the index.
  void Remove(EtcdRange range, uint64_t ticket);

 private:
  struct Node;
  using Tree = std::unique_ptr<Node>;

  static void Insert(Tree& tree, Tree node);
  static void Erase(Tree& tree, ByteView begin, uint64_t ticket);
  /// Joins two trees, of which `left` has the smaller entries.
  static Tree Join(Tree left, Tree right);
  /// Any one whose range contains `key`; null if there is none.
  const Node* Find(ByteView key) const;
  void Resume(const Node& node);

  Random random_;
  Tree root_;
  uint64_t tickets_ = 0;
  EtcdPosition next_;  ///< The first change that it has not looked at.
};

}  // namespace orrery
