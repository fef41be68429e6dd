#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"

namespace orrery {

class RedisTransaction;

/// Counts the ordered rows of one collection by ranges, so that a rank costs a logarithmic number of reads: a B+ tree
/// whose leaves hold the sizes of *buckets* of rows. A collection without a stored index is one bucket. Any bucket may
/// be too large, and changes divide the buckets that they touch, so old collections are indexed step by step.
///
/// A *position* is a row's full key without what all rows begin with. Functions with a result suspend, and return the
/// transaction's errors; kCorruption: a node is missing or disagrees with its parent.
class RedisRankIndex {
 public:
  struct Bucket {
    Bytes begin = {};
    std::optional<Bytes> end = {};  ///< Nothing: behind all rows.
    uint64_t before = 0;            ///< Rows in earlier buckets.
    uint64_t count = 0;
  };
  /// The point at which a new bucket begins within an old one.
  struct Cut {
    Bytes begin;
    uint64_t before = 0;  ///< Rows of the old bucket before it. Rising, above 0 and below its count.
  };
  /// Cuts a bucket about every `rows` rows, or only its beginning.
  using Cutter = FunctionRef<Result<std::vector<Cut>>(const Bucket& bucket, uint64_t rows)>;

  /// `nodes`: what the keys of its rows begin with. `count`: of the collection. `transaction` outlives it.
  RedisRankIndex(RedisTransaction& transaction, Bytes nodes, bool is_stored, uint64_t count)
      : transaction_(&transaction), prefix_(std::move(nodes)), is_stored_(is_stored), count_(count) {}

  /// As of the last Save().
  bool is_stored() const { return is_stored_; }
  Result<Bucket> Find(ByteView position);
  /// The bucket of the row that has `rank` rows before it. Requires: there is one.
  Result<Bucket> FindRank(uint64_t rank);

  /// For each row that is added or erased.
  Status Add(ByteView position) { return Change(position, true); }
  Status Remove(ByteView position) { return Change(position, false); }
  /// Divides and joins what has changed, and writes it. A collection that is one bucket counts as changed.
  Status Save(Cutter cut);

 private:
  struct Entry {
    Bytes begin = {};  ///< That of a node's first entry does not count: it begins where the node does.
    uint64_t count = 0;
    uint64_t child = 0;  ///< 0 in a leaf.
    bool is_changed = false;
  };
  struct Node {
    uint64_t level = 0;  ///< 0: a leaf.
    std::vector<Entry> entries = {};
    bool is_changed = false;
  };

  /// Null `parent`: the root.
  Result<Node*> Load(const Node* parent, const Entry& entry);
  Result<Node*> Root() { return Load(nullptr, {.count = count_}); }
  /// Follows the entries that `choose` picks, which is given the rows before the node.
  Result<Bucket> Descend(FunctionRef<size_t(Node& node, uint64_t before)> choose);
  Status Change(ByteView position, bool adds);
  Status Balance(Node& node, const Bucket& whole, Cutter cut);
  /// Appends the entry of a bucket, or those of its parts.
  Status AppendBuckets(Entry entry, const Bucket& bucket, Cutter cut, std::vector<Entry>& out);
  /// Appends the entry of a node, or those of its parts.
  Status AppendNodes(Entry entry, std::vector<Entry>& out);
  Status Write();

  RedisTransaction* transaction_;
  Bytes prefix_;
  bool is_stored_;
  uint64_t count_;
  uint64_t last_id_ = 0;
  std::map<uint64_t, Node> nodes_;  ///< Those that were read or made. One without entries is to be erased.
};

}  // namespace orrery
