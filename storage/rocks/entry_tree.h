#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

/// An ordered index of RocksDB's memtable entries: a B+ tree that only grows. A node keeps, for each entry, the eight
/// key bytes that follow the prefix common to the node, so that a search seldom has to read the entries themselves,
/// which are scattered over memory (docs/internals/decisions/0016-memtable.md).
///
/// An *internal key* is a user key and an eight-byte little-endian tag. Keys ascend bytewise, and tags descend. An
/// *entry* begins with its internal key, prefixed by its length as a varint. Not thread-safe; nothing here suspends.
class EntryTree {
  struct Node;

 public:
  /// Points to an entry, or to none if `entry` is null. It stays valid while the tree grows.
  struct Cursor {
    const char* entry = nullptr;
    const Node* leaf = nullptr;  ///< The leaf that held the entry when the cursor was made.
    uint32_t index = 0;
  };

  EntryTree();
  ~EntryTree();

  static ByteView InternalKeyOf(const char* entry);

  /// `entry` must outlive the tree. Requires: no entry has the same internal key.
  void Insert(const char* entry);

  Cursor First() const;
  Cursor Last() const;
  /// The first entry at or after the key, and the last one at or before it.
  Cursor AtOrAfter(ByteView internal_key) const;
  Cursor AtOrBefore(ByteView internal_key) const;
  /// Requires: `cursor` has an entry.
  Cursor Next(Cursor cursor) const;
  Cursor Previous(Cursor cursor) const;

  /// How many entries come before the key.
  uint64_t Rank(ByteView internal_key) const;
  /// The memory that the tree's nodes take, excluding the entries.
  size_t bytes() const { return bytes_; }

 private:
  static Cursor At(const Node* leaf, uint32_t index);
  static Cursor Before(const Node* leaf, uint32_t index);
  const Node* LeafOf(ByteView internal_key) const;
  Cursor Refreshed(Cursor cursor) const;
  Node* NewNode(bool is_leaf);
  void Split(Node& parent, uint32_t child);

  std::vector<std::unique_ptr<Node>> nodes_;
  size_t bytes_ = 0;
  Node* root_;
};

}  // namespace orrery
