#include "workloads/check/isolation/ordered_graph.h"

#include <algorithm>
#include <functional>
#include <queue>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery::check {

OrderedGraph::OrderedGraph(const std::vector<Edge>& edges, const std::vector<int64_t>& rank)
    : out_(rank.size()), position_(rank.size()), mark_(rank.size(), 0), reached_by_(rank.size()) {
  std::vector<uint32_t> incoming(rank.size(), 0);
  for (const Edge& edge : edges) {
    out_[edge.from].push_back(edge);
    ++incoming[edge.to];
  }
  using Ranked = std::pair<int64_t, uint32_t>;
  std::priority_queue<Ranked, std::vector<Ranked>, std::greater<>> ready;
  for (uint32_t node = 0; node < rank.size(); ++node) {
    if (incoming[node] == 0) ready.emplace(rank[node], node);
  }
  while (!ready.empty()) {
    const uint32_t node = ready.top().second;
    ready.pop();
    position_[node] = static_cast<uint32_t>(node_at_.size());
    node_at_.push_back(node);
    for (const Edge& edge : out_[node]) {
      if (--incoming[edge.to] == 0) ready.emplace(rank[edge.to], edge.to);
    }
  }
  ORRERY_ASSERT_THAT(node_at_.size() == rank.size(), "the graph has a cycle");
}

bool OrderedGraph::Explore(uint32_t from, uint32_t to) {
  mark_[from] = ++search_;
  std::vector<uint32_t> queue = {from};
  for (size_t next = 0; next < queue.size(); ++next) {
    for (const Edge& edge : out_[queue[next]]) {
      ++steps_;
      if (Marked(edge.to) || Before(to, edge.to)) continue;
      mark_[edge.to] = search_;
      reached_by_[edge.to] = edge;
      if (edge.to == to) return true;
      queue.push_back(edge.to);
    }
  }
  return false;
}

std::optional<std::vector<OrderedGraph::Edge>> OrderedGraph::FindPath(uint32_t from, uint32_t to) {
  ORRERY_ASSERT(from != to);
  ++steps_;
  if (Before(to, from) || !Explore(from, to)) return std::nullopt;
  std::vector<Edge> path;
  for (uint32_t node = to; node != from; node = reached_by_[node].from) path.push_back(reached_by_[node]);
  return path;
}

void OrderedGraph::Add(const Edge& edge) {
  ORRERY_ASSERT(edge.from != edge.to);
  out_[edge.from].push_back(edge);
  if (Before(edge.from, edge.to)) return;
  const bool cycle = Explore(edge.to, edge.from);
  ORRERY_ASSERT(!cycle);
  // The target and all that it reaches move behind the source.
  const uint32_t first = position_[edge.to];
  const uint32_t end = position_[edge.from] + 1;
  std::stable_partition(node_at_.begin() + first, node_at_.begin() + end,
                        [this](uint32_t node) { return !Marked(node); });
  for (uint32_t position = first; position < end; ++position) position_[node_at_[position]] = position;
  steps_ += end - first;
}

void OrderedGraph::Remove(const Edge& edge) {
  std::vector<Edge>& out = out_[edge.from];
  ORRERY_ASSERT(!out.empty() && out.back().to == edge.to);
  out.pop_back();
}

}  // namespace orrery::check
