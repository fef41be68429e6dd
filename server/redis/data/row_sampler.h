#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "runtime/base/random.h"
#include "server/redis/data/redis_transaction.h"

namespace orrery {

/// Draws random rows from a range that is too large to read. The storage has no index by rank, so it descends a trie of
/// the keys, which it discovers with two short scans per node. Branches are weighted by what is known of their sizes,
/// and a leaf that was reached more easily than its size warrants is rejected. Every row can be drawn; rows of evenly
/// filled branches are equally likely, others within a small factor. The cost grows with the depth of the trie.
class RedisRowSampler {
 public:
  /// What is drawn: a row, or a key of Redis however many rows it has.
  enum class Unit : uint8_t { kRow, kKey };

  /// `count`: how many units lie in `range`, if that is known. `transaction` and `random` outlive it.
  RedisRowSampler(RedisTransaction& transaction, Random& random, const RedisRange& range, Unit unit,
                  std::optional<uint64_t> count);

  /// The stored key of a row, or the place of a key, which may have expired. nullopt: the range is empty. Draws are
  /// independent, and later ones reuse the trie. Suspends. Errors as of the transaction.
  Result<std::optional<Bytes>> Draw();
  /// As Draw, but with a single descent, which favours small branches and may find nothing. It refines total().
  Result<std::optional<Bytes>> Explore();
  /// The number of units in the range. Unless it was given, it is an estimate from the descents so far.
  double total() const { return count_ ? static_cast<double>(*count_) : root_.size; }

 private:
  struct Node {
    enum class State : uint8_t { kUnread, kLeaf, kInner };
    State state = State::kUnread;
    bool pruned = false;
    char first_byte = 0;  ///< Behind its parent's prefix. It reaches up to that of its next sibling.
    double size = 0;      ///< In units: exact for a leaf, estimated for an inner node.
    Bytes prefix = {};    ///< Of an inner node: what all of its keys begin with.
    std::vector<Node> children = {};
  };

  /// Follows one random path and leaves the units of its leaf in `leaf_`, or nothing if the leaf is rejected.
  Status Descend(bool may_reject);
  /// The mean size of the children that are known to have rows; 0 if there is none.
  static double MeanChildSize(const Node& node);
  /// Makes a leaf or an inner node of an unread one.
  Status Read(Node& node, const RedisRange& range);
  /// Finds the empty children of an inner node by seeking from one child with rows to the next, up to a few times.
  Status Prune(Node& node, RedisRange range);
  /// Fills `leaf_` with the first units of `range`; true if these are all.
  Result<bool> ReadFirstUnits(RedisRange range);
  /// Returns the index of a child, and multiplies `chance` by that of choosing it.
  size_t ChooseChild(const Node& node, double& chance);
  Bytes UnitOf(Bytes key) const;

  RedisTransaction& transaction_;
  Random& random_;
  RedisRange range_;
  Unit unit_;
  std::optional<uint64_t> count_;
  Node root_;
  std::vector<Bytes> leaf_;
  std::vector<bool> seen_bytes_;  ///< Which bytes keys are made of, so that few empty branches are tried.
};

}  // namespace orrery
