#include "txn/wait_graph.h"

#include <set>

namespace orrery::txn {
namespace {

constexpr Duration kForgetEvery = seconds(1);

}  // namespace

std::vector<Refusal::Wait> WaitGraph::Add(const Refusal::Wait& wait, Instant now, Instant until) {
  Forget(now);
  std::vector<Refusal::Wait> circle;
  if (wait.holder == wait.waiter || FindPath(wait.holder, wait.waiter, circle)) {
    circle.push_back(wait);
    return circle;
  }
  waits_[Place(wait.waiter, wait.row_key)] = Edge{.holder = wait.holder, .until = until, .tag = wait.tag};
  return {};
}

/// Depth first, without recursion: clients choose how long a chain of waits is, and fibers have small stacks.
bool WaitGraph::FindPath(Timestamp from, Timestamp to, std::vector<Refusal::Wait>& path) const {
  std::set<Timestamp> seen = {from};
  std::vector<std::map<Place, Edge>::const_iterator> followed;
  auto next = waits_.lower_bound(Place(from, Bytes()));
  for (Timestamp at = from; at != to;) {
    if (next == waits_.end() || next->first.first != at) {
      if (followed.empty()) return false;
      at = followed.back()->first.first;
      next = std::next(followed.back());
      followed.pop_back();
    } else if (seen.insert(next->second.holder).second) {
      followed.push_back(next);
      at = next->second.holder;
      next = waits_.lower_bound(Place(at, Bytes()));
    } else {
      ++next;
    }
  }
  for (const auto& wait : followed) {
    const auto& [place, edge] = *wait;
    path.push_back({.waiter = place.first, .holder = edge.holder, .row_key = place.second, .tag = edge.tag});
  }
  return true;
}

void WaitGraph::Remove(const Refusal::Wait& wait) {
  const auto found = waits_.find(Place(wait.waiter, wait.row_key));
  if (found != waits_.end() && found->second.holder == wait.holder) waits_.erase(found);
}

/// Those who died while they waited.
void WaitGraph::Forget(Instant now) {
  if (now < forget_at_) return;
  forget_at_ = now + kForgetEvery;
  std::erase_if(waits_, [&](const auto& wait) { return wait.second.until <= now; });
}

std::vector<Refusal::Wait> WaitGraph::All() const {
  std::vector<Refusal::Wait> all;
  for (const auto& [place, edge] : waits_) {
    all.push_back({.waiter = place.first, .holder = edge.holder, .row_key = place.second, .tag = edge.tag});
  }
  return all;
}

}  // namespace orrery::txn
