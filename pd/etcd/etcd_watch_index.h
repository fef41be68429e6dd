#pragma once

#include <cstdint>
#include <memory>

#include "pd/etcd/etcd_state.h"
#include "runtime/base/random.h"

namespace orrery {

/// Indexes by key range the watchers of one PD member that have seen all revisions. With n watchers, a change costs
/// O(log n), plus that again for each watcher of its key. Nothing suspends.
class EtcdWatchIndex {
 public:
  /// Holds watchers, and is notified when one has new events to read.
  class Owner {
   public:
    virtual ~Owner() = default;
    /// Called when the index has removed the watcher `id`, which has missed nothing before `revision`. It must not use
    /// the index.
    virtual void Resume(int64_t id, int64_t revision) = 0;
  };

  /// `random` only balances the tree.
  explicit EtcdWatchIndex(Random random);
  ~EtcdWatchIndex();
  EtcdWatchIndex(const EtcdWatchIndex&) = delete;
  EtcdWatchIndex& operator=(const EtcdWatchIndex&) = delete;

  /// Examines a bounded number of new changes, and resumes the watchers of their keys. Resumes all watchers if those
  /// changes are no longer known. Returns true once it has caught up with `state`.
  bool Dispatch(const EtcdState& state);
  /// Adds a watcher, and returns a nonzero ticket for Remove. `owner` and the bytes of `range` must stay valid while
  /// the watcher is in the index. Requires: the index and the watcher have caught up with the same state.
  uint64_t Add(EtcdRange range, Owner& owner, int64_t id);
  /// Removes the watcher for which Add returned `ticket`. Requires: it is still in the index.
  void Remove(EtcdRange range, uint64_t ticket);

 private:
  struct Node;
  using Tree = std::unique_ptr<Node>;

  static void Insert(Tree& tree, Tree node);
  static void Erase(Tree& tree, ByteView begin, uint64_t ticket);
  /// Joins two trees, of which `left` has the smaller entries.
  static Tree Join(Tree left, Tree right);
  /// Returns any node whose range contains `key`; null if there is none.
  const Node* Find(ByteView key) const;
  void Resume(const Node& node);

  Random random_;
  Tree root_;
  uint64_t tickets_ = 0;
  EtcdPosition next_;  ///< The first change that Dispatch has not examined.
};

}  // namespace orrery
