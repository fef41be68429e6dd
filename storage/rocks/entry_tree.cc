#include "storage/rocks/entry_tree.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr uint32_t kNodeEntries = 64;
constexpr size_t kTagBytes = 8;
constexpr size_t kWordsPerCacheLine = 8;
static_assert(std::endian::native == std::endian::little);

ByteView UserKeyOf(ByteView internal_key) {
  return {internal_key.data(), internal_key.size() - kTagBytes};
}

uint64_t TagOf(ByteView internal_key) {
  uint64_t tag = 0;
  std::memcpy(&tag, internal_key.data() + internal_key.size() - kTagBytes, kTagBytes);
  return tag;
}

bool IsInternalKeyLess(ByteView left, ByteView right) {
  const int order = UserKeyOf(left).compare(UserKeyOf(right));
  return order != 0 ? order < 0 : TagOf(left) > TagOf(right);
}

/// The eight bytes after `prefix_bytes`, padded with zeros, as a number that sorts like them.
uint64_t HeadOf(ByteView internal_key, size_t prefix_bytes) {
  const size_t rest = internal_key.size() - kTagBytes - prefix_bytes;
  uint64_t head = 0;
  // This cannot read out of bounds, because an 8-byte tag follows every key.
  std::memcpy(&head, internal_key.data() + prefix_bytes, sizeof head);
  if (rest < sizeof head) head &= (uint64_t{1} << (8 * rest)) - 1;
  return __builtin_bswap64(head);
}

}  // namespace

/// In an inner node, entry i is the first one below child i + 1.
struct EntryTree::Node {
  uint32_t count = 0;
  uint32_t prefix_bytes = 0;  ///< Common to all user keys between the fences.
  uint64_t total = 0;         ///< Of the leaves at or below it.
  /// Its keys lie in [low, high). Null: no bound.
  const char* low = nullptr;
  const char* high = nullptr;
  Node* previous = nullptr;  ///< Leaves only.
  Node* next = nullptr;
  std::vector<Node*> children;  ///< Empty in a leaf.
  std::array<uint64_t, kNodeEntries> heads;
  std::array<const char*, kNodeEntries> entries;

  bool is_leaf() const { return children.empty(); }

  /// How many entries come before the key, which lies between the fences; with `inclusive`, or are equal to it.
  uint32_t Position(ByteView key, bool inclusive) const {
    for (size_t i = 0; i < kNodeEntries; i += kWordsPerCacheLine) {
      __builtin_prefetch(&heads[i]);
      __builtin_prefetch(&entries[i]);
      if (i < children.size()) __builtin_prefetch(&children[i]);
    }
    const auto [first, last] = std::equal_range(heads.begin(), heads.begin() + count, HeadOf(key, prefix_bytes));
    const auto is_before = [&](const char* entry) {
      return inclusive ? !IsInternalKeyLess(key, InternalKeyOf(entry)) : IsInternalKeyLess(InternalKeyOf(entry), key);
    };
    const auto* const ties = entries.begin() + (first - heads.begin());
    return static_cast<uint32_t>(std::partition_point(ties, ties + (last - first), is_before) - entries.begin());
  }

  void InsertAt(uint32_t index, const char* entry) {
    std::copy_backward(heads.begin() + index, heads.begin() + count, heads.begin() + count + 1);
    std::copy_backward(entries.begin() + index, entries.begin() + count, entries.begin() + count + 1);
    heads[index] = HeadOf(InternalKeyOf(entry), prefix_bytes);
    entries[index] = entry;
    ++count;
  }

  /// Narrows the fences. The prefix may grow with that.
  void SetFences(const char* new_low, const char* new_high) {
    low = new_low;
    high = new_high;
    if (low == nullptr || high == nullptr) return;
    const ByteView first = UserKeyOf(InternalKeyOf(low));
    const auto common = std::ranges::mismatch(first, UserKeyOf(InternalKeyOf(high))).in1 - first.begin();
    if (std::exchange(prefix_bytes, static_cast<uint32_t>(common)) == common) return;
    for (uint32_t i = 0; i < count; ++i) __builtin_prefetch(entries[i]);
    for (uint32_t i = 0; i < count; ++i) heads[i] = HeadOf(InternalKeyOf(entries[i]), prefix_bytes);
  }
};

EntryTree::EntryTree() : root_(NewNode(true)) {}

EntryTree::~EntryTree() = default;

ByteView EntryTree::InternalKeyOf(const char* entry) {
  size_t size = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*entry++);
    size |= size_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return {entry, size};
  }
}

EntryTree::Node* EntryTree::NewNode(bool is_leaf) {
  Node* const node = nodes_.emplace_back(std::make_unique<Node>()).get();
  if (!is_leaf) node->children.reserve(kNodeEntries + 1);
  bytes_ += sizeof(Node) + (is_leaf ? 0 : (kNodeEntries + 1) * sizeof(void*));
  return node;
}

/// Requires: the child is full, and the parent is not.
void EntryTree::Split(Node& parent, uint32_t child) {
  constexpr uint32_t kHalf = kNodeEntries / 2;
  Node& left = *parent.children[child];
  Node& right = *NewNode(left.is_leaf());
  const char* const separator = left.entries[kHalf];
  const uint32_t first = left.is_leaf() ? kHalf : kHalf + 1;
  std::copy(left.heads.begin() + first, left.heads.end(), right.heads.begin());
  std::copy(left.entries.begin() + first, left.entries.end(), right.entries.begin());
  right.count = kNodeEntries - first;
  right.prefix_bytes = left.prefix_bytes;
  left.count = kHalf;
  if (left.is_leaf()) {
    right.total = right.count;
    right.previous = &left;
    right.next = std::exchange(left.next, &right);
    if (right.next != nullptr) right.next->previous = &right;
  } else {
    right.children.assign(left.children.begin() + first, left.children.end());
    left.children.resize(first);
    for (const Node* const below : right.children) right.total += below->total;
  }
  left.total -= right.total;
  right.SetFences(separator, left.high);
  left.SetFences(left.low, separator);
  parent.InsertAt(child, separator);
  parent.children.insert(parent.children.begin() + child + 1, &right);
}

void EntryTree::Insert(const char* entry) {
  const ByteView key = InternalKeyOf(entry);
  ORRERY_ASSERT(key.size() >= kTagBytes);
  if (root_->count == kNodeEntries) {
    Node* const root = NewNode(false);
    root->total = root_->total;
    root->children.push_back(std::exchange(root_, root));
    Split(*root, 0);
  }
  Node* node = root_;
  while (!node->is_leaf()) {
    uint32_t child = node->Position(key, true);
    if (node->children[child]->count == kNodeEntries) {
      Split(*node, child);
      child = node->Position(key, true);
    }
    ++node->total;
    node = node->children[child];
  }
  ++node->total;
  node->InsertAt(node->Position(key, false), entry);
}

const EntryTree::Node* EntryTree::LeafOf(ByteView internal_key) const {
  ORRERY_ASSERT(internal_key.size() >= kTagBytes);
  const Node* node = root_;
  while (!node->is_leaf()) node = node->children[node->Position(internal_key, true)];
  return node;
}

/// Only the root can be an empty leaf.
EntryTree::Cursor EntryTree::At(const Node* leaf, uint32_t index) {
  if (index < leaf->count) return {.entry = leaf->entries[index], .leaf = leaf, .index = index};
  return leaf->next == nullptr ? Cursor() : Cursor{.entry = leaf->next->entries[0], .leaf = leaf->next, .index = 0};
}

EntryTree::Cursor EntryTree::Before(const Node* leaf, uint32_t index) {
  ORRERY_ASSERT(leaf != nullptr);
  if (index > 0) return At(leaf, index - 1);
  return leaf->previous == nullptr ? Cursor() : At(leaf->previous, leaf->previous->count - 1);
}

EntryTree::Cursor EntryTree::First() const {
  const Node* node = root_;
  while (!node->is_leaf()) node = node->children.front();
  return At(node, 0);
}

EntryTree::Cursor EntryTree::Last() const {
  const Node* node = root_;
  while (!node->is_leaf()) node = node->children.back();
  return Before(node, node->count);
}

EntryTree::Cursor EntryTree::AtOrAfter(ByteView internal_key) const {
  const Node* const leaf = LeafOf(internal_key);
  return At(leaf, leaf->Position(internal_key, false));
}

EntryTree::Cursor EntryTree::AtOrBefore(ByteView internal_key) const {
  const Node* const leaf = LeafOf(internal_key);
  return Before(leaf, leaf->Position(internal_key, true));
}

EntryTree::Cursor EntryTree::Refreshed(Cursor cursor) const {
  ORRERY_ASSERT(cursor.entry != nullptr);
  const bool is_in_place = cursor.index < cursor.leaf->count && cursor.leaf->entries[cursor.index] == cursor.entry;
  return is_in_place ? cursor : AtOrAfter(InternalKeyOf(cursor.entry));
}

EntryTree::Cursor EntryTree::Next(Cursor cursor) const {
  constexpr uint32_t kPrefetchDistance = 4;
  const Cursor here = Refreshed(cursor);
  ORRERY_ASSERT(here.leaf != nullptr && here.leaf->entries[here.index] == cursor.entry);
  if (here.index + kPrefetchDistance < here.leaf->count) {
    __builtin_prefetch(here.leaf->entries[here.index + kPrefetchDistance]);
  }
  return At(here.leaf, here.index + 1);
}

EntryTree::Cursor EntryTree::Previous(Cursor cursor) const {
  const Cursor here = Refreshed(cursor);
  ORRERY_ASSERT(here.leaf != nullptr && here.leaf->entries[here.index] == cursor.entry);
  return Before(here.leaf, here.index);
}

uint64_t EntryTree::Rank(ByteView internal_key) const {
  uint64_t rank = 0;
  const Node* node = root_;
  while (!node->is_leaf()) {
    const uint32_t child = node->Position(internal_key, true);
    for (uint32_t i = 0; i < child; ++i) rank += node->children[i]->total;
    node = node->children[child];
  }
  return rank + node->Position(internal_key, false);
}

}  // namespace orrery
