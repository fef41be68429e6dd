#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

namespace orrery::check {

/// An acyclic graph that keeps a topological order while edges are added and removed (Marchetti-Spaccamela, Nanni and
/// Rohnert 1996). Searches visit only the nodes that lie between their ends in that order.
class OrderedGraph {
 public:
  static constexpr uint32_t kNoTag = std::numeric_limits<uint32_t>::max();
  struct Edge {
    uint32_t from = 0;
    uint32_t to = 0;
    uint32_t tag = kNoTag;  ///< The caller's.
  };

  /// Where `edges` leave a choice, nodes of lower `rank` come first. There is one rank per node. Requires: no cycle.
  OrderedGraph(const std::vector<Edge>& edges, const std::vector<int64_t>& rank);

  /// Whether `a` comes before `b` in the present order.
  bool Before(uint32_t a, uint32_t b) const { return position_[a] < position_[b]; }
  /// The edges of a shortest path, last first. Requires: from != to.
  std::optional<std::vector<Edge>> FindPath(uint32_t from, uint32_t to);
  /// Requires: the edge closes no cycle.
  void Add(const Edge& edge);
  /// Requires: of the edges from its source, it was added last.
  void Remove(const Edge& edge);

  /// Nodes and edges visited so far.
  uint64_t steps() const { return steps_; }

 private:
  /// Marks what `from` reaches without passing `to` in the order. True as soon as that includes `to`.
  bool Explore(uint32_t from, uint32_t to);
  bool Marked(uint32_t node) const { return mark_[node] == search_; }

  std::vector<std::vector<Edge>> out_;
  std::vector<uint32_t> position_;
  std::vector<uint32_t> node_at_;
  std::vector<uint64_t> mark_;
  std::vector<Edge> reached_by_;
  uint64_t search_ = 0;
  uint64_t steps_ = 0;
};

}  // namespace orrery::check
