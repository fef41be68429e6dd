#pragma once

#include <map>
#include <vector>

#include "runtime/base/time.h"
#include "txn/decide/refusal.h"

namespace orrery::txn {

/// Which transactions wait for which. Finds the circles in which all would wait for ever. Pure.
class WaitGraph {
 public:
  /// Somebody waits, until he says otherwise or `until` has passed. If that closes a circle: its waits in order, the
  /// new one last; then the new one is not kept. A wait of the same transaction for the same key replaces the old one.
  std::vector<Refusal::Wait> Add(const Refusal::Wait& wait, Instant now, Instant until);
  /// He waits no more. Nothing happens if he does not.
  void Remove(const Refusal::Wait& wait);

  size_t size() const { return waits_.size(); }
  /// By waiter.
  std::vector<Refusal::Wait> All() const;

 private:
  struct Edge {
    Timestamp holder;
    Instant until;
    Bytes tag;
  };
  using Place = std::pair<Timestamp, Bytes>;  ///< The waiter and the key.

  bool FindPath(Timestamp from, Timestamp to, std::vector<Refusal::Wait>& path) const;
  void Forget(Instant now);

  std::map<Place, Edge> waits_;
  Instant forget_at_ = Instant::Min();
};

}  // namespace orrery::txn
