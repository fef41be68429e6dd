#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "workloads/check/isolation/dependency_graph.h"

namespace orrery::check {

/// A key whose committed writes the history does not order completely.
struct UnorderedWrites {
  struct Version {
    OpIndex writer = kNoOp;
    std::vector<OpIndex> readers;  ///< Committed transactions, other than the writer, that read this version.
  };
  std::string key;  ///< For witnesses.
  std::vector<Version> versions;
};

/// The isolation level and the search budget for SearchWriteOrders.
struct WriteOrderRequest {
  /// True: snapshot isolation, where a transaction reads at its start and writes at its commit. False: serializability.
  bool snapshots = false;
  uint64_t steps_max = 0;  ///< Nodes and edges that the search may visit.
};

/// The verdict of SearchWriteOrders, with its evidence.
struct WriteOrderAnswer {
  Verdict verdict = Verdict::kHolds;
  std::string words;         ///< kBroken: why no order fits. kUndecided: what stayed open.
  std::vector<OpIndex> ops;  ///< kBroken: the transactions that the argument uses, ascending.
};

/// Decides whether the writes of every key in `keys` can be ordered so that the dependency graph gets no forbidden
/// cycle. The problem is NP-complete (Papadimitriou 1979); kHolds and kBroken are exact, and kUndecided means that the
/// budget ran out. An order is forced when its opposite closes a cycle. The others are guessed, and a contradiction
/// reverses the latest guess that it depends on.
///
/// Requires: `edges` are the known dependencies of `history` and have no forbidden cycle.
WriteOrderAnswer SearchWriteOrders(const History& history, const EdgeList& edges,
                                   const std::vector<UnorderedWrites>& keys, const WriteOrderRequest& request);

}  // namespace orrery::check
