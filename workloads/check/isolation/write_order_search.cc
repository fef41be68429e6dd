#include "workloads/check/isolation/write_order_search.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <set>
#include <utility>

#include "runtime/base/assert.h"
#include "workloads/check/isolation/ordered_graph.h"
#include "workloads/check/txn_index.h"

// Under snapshot isolation a transaction is two nodes, its start and its commit. An anti-dependency leads from a start
// to a commit and every other dependency from a commit to a start, so the cycles of this graph are exactly those
// without two adjacent anti-dependencies. Under serializability both nodes are one.
//
// A topological order of the graph is a candidate execution. The search adds edges only for the pairs of writes that
// the candidate gets wrong, and ends when there is none.

namespace orrery::check {
namespace {

using GraphEdge = OrderedGraph::Edge;
using KeyVersion = UnorderedWrites::Version;

constexpr size_t kExplainedOrdersMax = 8;

/// Two writes of one key, in one of their two orders.
struct WritePair {
  const UnorderedWrites* key = nullptr;
  const KeyVersion* earlier = nullptr;
  const KeyVersion* later = nullptr;

  WritePair Reversed() const { return {.key = key, .earlier = later, .later = earlier}; }
};

/// Why an order is impossible.
struct Refutation {
  std::set<size_t> choices;  ///< Positions of the choices that it relies on.
  std::set<OpIndex> txns;
  bool by_cases = false;  ///< It takes several cycles, depending on the order of other writes.
};

/// An order that is part of the graph.
struct OrderChoice {
  WritePair pair;
  std::optional<Refutation> opposite;  ///< Empty: the order is a guess.
};

std::string TxnNames(const std::set<OpIndex>& txns) {
  std::string names;
  for (const OpIndex txn : txns) names += (names.empty() ? "" : ", ") + TxnIndex::Name(txn);
  return names;
}

std::string Explain(const WritePair& pair, const Refutation& refutation) {
  return TxnIndex::Name(pair.earlier->writer) + " cannot write " + pair.key->key + " before " +
         TxnIndex::Name(pair.later->writer) +
         (refutation.by_cases ? ": every order of the other writes then closes a cycle among "
                              : ": that closes a cycle through ") +
         TxnNames(refutation.txns);
}

class WriteOrderSearch {
 public:
  WriteOrderSearch(const History& history, const EdgeList& edges, const std::vector<UnorderedWrites>& keys,
                   const WriteOrderRequest& request)
      : keys_(keys),
        request_(request),
        txn_count_(static_cast<uint32_t>(history.size())),
        commits_begin_(request.snapshots ? edges.node_count() : 0),
        graph_(KnownEdges(edges), Ranks(history, edges)) {}

  WriteOrderAnswer Run() {
    for (bool guess = false;;) {
      Round round{.guess = guess};
      for (const UnorderedWrites& key : keys_) {
        Visit(key, round);
        if (answer_) return *std::move(answer_);
      }
      if (round.misfits == 0) return {};
      guess = !round.changed;  // Only when nothing more is forced.
    }
  }

 private:
  struct Round {
    bool guess = false;
    bool changed = false;
    size_t misfits = 0;
  };

  /// The start of a transaction has its number.
  uint32_t CommitOf(OpIndex txn) const { return commits_begin_ + txn; }

  std::vector<GraphEdge> KnownEdges(const EdgeList& list) const {
    std::vector<GraphEdge> edges;
    for (OpIndex txn = 0; request_.snapshots && txn < txn_count_; ++txn) edges.push_back({txn, CommitOf(txn)});
    for (const EdgeList::Edge& edge : list.edges()) {
      const bool anti = edge.kind() == static_cast<uint8_t>(Dependency::kReadWrite) || edge.kind() == kRestOfReadWrite;
      edges.push_back({.from = edge.from() < txn_count_ && !anti ? CommitOf(edge.from()) : edge.from(),
                       .to = edge.to < txn_count_ && anti ? CommitOf(edge.to) : edge.to});
    }
    return edges;
  }

  /// The first candidate follows real time, which is nearly right for most stores.
  std::vector<int64_t> Ranks(const History& history, const EdgeList& edges) const {
    std::vector<int64_t> ranks(edges.node_count() + (request_.snapshots ? txn_count_ : 0),
                               std::numeric_limits<int64_t>::min());
    for (OpIndex txn = 0; txn < txn_count_; ++txn) {
      const Operation& operation = history.operation(txn);
      ranks[txn] = operation.invoke;
      ranks[CommitOf(txn)] = operation.ret == kOpen ? operation.invoke : operation.ret;
    }
    return ranks;
  }

  /// The later writer starts after the earlier one commits, and commits after all readers of the earlier version start.
  std::vector<GraphEdge> EdgesOf(const WritePair& pair, uint32_t tag = OrderedGraph::kNoTag) {
    const OpIndex later = pair.later->writer;
    std::vector<GraphEdge> edges = {{.from = CommitOf(pair.earlier->writer), .to = later, .tag = tag}};
    for (const OpIndex reader : pair.earlier->readers) {
      if (reader != later) edges.push_back({.from = reader, .to = CommitOf(later), .tag = tag});
    }
    steps_ += edges.size();
    return edges;
  }

  bool Fits(const WritePair& pair) {
    const std::vector<GraphEdge> edges = EdgesOf(pair);
    return std::all_of(edges.begin(), edges.end(), [&](const GraphEdge& e) { return graph_.Before(e.from, e.to); });
  }

  /// All edges of a pair lead to one transaction, so a shortest cycle uses only one of them.
  std::optional<Refutation> Refute(const WritePair& pair) {
    for (const GraphEdge& edge : EdgesOf(pair)) {
      const std::optional<std::vector<GraphEdge>> path = graph_.FindPath(edge.to, edge.from);
      if (!path) continue;
      Refutation refutation;
      refutation.txns = {pair.earlier->writer, pair.later->writer};
      for (const GraphEdge& step : *path) {
        if (step.tag != OrderedGraph::kNoTag) refutation.choices.insert(step.tag);
        if (step.to < txn_count_) {
          refutation.txns.insert(step.to);
        } else if (request_.snapshots && step.to >= commits_begin_) {
          refutation.txns.insert(step.to - commits_begin_);
        }
      }
      return refutation;
    }
    return std::nullopt;
  }

  void Choose(const WritePair& pair, std::optional<Refutation> opposite) {
    for (const GraphEdge& edge : EdgesOf(pair, static_cast<uint32_t>(choices_.size()))) graph_.Add(edge);
    choices_.push_back({.pair = pair, .opposite = std::move(opposite)});
  }

  void UndoLastChoice() {
    const std::vector<GraphEdge> edges = EdgesOf(choices_.back().pair);
    std::for_each(edges.rbegin(), edges.rend(), [this](const GraphEdge& edge) { graph_.Remove(edge); });
    choices_.pop_back();
  }

  /// Looks at the neighbouring writes of one key in the candidate.
  void Visit(const UnorderedWrites& key, Round& round) {
    const auto commits_first = [this](const KeyVersion* a, const KeyVersion* b) {
      return graph_.Before(CommitOf(a->writer), CommitOf(b->writer));
    };
    std::vector<const KeyVersion*> versions;
    for (const KeyVersion& version : key.versions) versions.push_back(&version);
    std::sort(versions.begin(), versions.end(), commits_first);
    for (size_t i = 1; i < versions.size() && !answer_; ++i) {
      if (commits_first(versions[i], versions[i - 1])) std::swap(versions[i], versions[i - 1]);
      const WritePair pair{.key = &key, .earlier = versions[i - 1], .later = versions[i]};
      if (Fits(pair)) continue;
      ++round.misfits;
      if (steps_ + graph_.steps() > request_.steps_max) return GiveUp(pair);
      round.changed |= Settle(pair, round.guess);
      if (commits_first(versions[i], versions[i - 1])) std::swap(versions[i], versions[i - 1]);
    }
  }

  /// False if both orders are possible and none may be guessed.
  bool Settle(const WritePair& pair, bool guess) {
    std::optional<Refutation> forward = Refute(pair);
    std::optional<Refutation> backward = Refute(pair.Reversed());
    if (forward && backward) {
      Backtrack(pair, *forward, *backward);
    } else if (forward) {
      Choose(pair.Reversed(), std::move(forward));
    } else if (backward || guess) {
      Choose(pair, std::move(backward));
    } else {
      return false;
    }
    return true;
  }

  /// Neither order of `pair` is possible: reverses the latest guess that is to blame.
  void Backtrack(const WritePair& pair, const Refutation& forward, const Refutation& backward) {
    Refutation both = forward;
    both.by_cases = true;
    Merge(backward, both);
    std::vector<size_t> forced;  // Latest first.
    while (!both.choices.empty()) {
      const size_t latest = both.choices.extract(std::prev(both.choices.end())).value();
      if (choices_[latest].opposite) {
        Merge(*choices_[latest].opposite, both);
        forced.push_back(latest);
        continue;
      }
      const WritePair guessed = choices_[latest].pair;
      while (choices_.size() > latest) UndoLastChoice();
      return Choose(guessed.Reversed(), std::move(both));
    }
    std::string words = "no order of the writes of " + pair.key->key + " fits:";
    if (forced.size() > kExplainedOrdersMax) {
      words +=
          "\n    (" + std::to_string(forced.size() - kExplainedOrdersMax) + " earlier forced orders are not shown)";
      forced.resize(kExplainedOrdersMax);
    }
    std::for_each(forced.rbegin(), forced.rend(), [&](size_t choice) {
      words += "\n    " + Explain(choices_[choice].pair.Reversed(), *choices_[choice].opposite);
    });
    words += "\n    " + Explain(pair, forward) + "\n    " + Explain(pair.Reversed(), backward);
    answer_ = {.verdict = Verdict::kBroken, .words = words, .ops = {both.txns.begin(), both.txns.end()}};
  }

  void Merge(const Refutation& from, Refutation& into) {
    into.choices.insert(from.choices.begin(), from.choices.end());
    into.txns.insert(from.txns.begin(), from.txns.end());
    steps_ += from.choices.size() + from.txns.size();
  }

  void GiveUp(const WritePair& pair) {
    answer_ = {.verdict = Verdict::kUndecided,
               .words = "the order of some writes is still open after " + std::to_string(request_.steps_max) +
                        " steps, such as those of " + pair.key->key + " by " +
                        TxnNames({pair.earlier->writer, pair.later->writer}),
               .ops = {}};
  }

  const std::vector<UnorderedWrites>& keys_;
  WriteOrderRequest request_;
  uint32_t txn_count_;
  uint32_t commits_begin_;
  OrderedGraph graph_;
  std::vector<OrderChoice> choices_;
  uint64_t steps_ = 0;
  std::optional<WriteOrderAnswer> answer_;
};

}  // namespace

WriteOrderAnswer SearchWriteOrders(const History& history, const EdgeList& edges,
                                   const std::vector<UnorderedWrites>& keys, const WriteOrderRequest& request) {
  if (keys.empty()) return {};
  return WriteOrderSearch(history, edges, keys, request).Run();
}

}  // namespace orrery::check
