#include "server/redis/data/rank_index.h"

#include <algorithm>
#include <utility>

#include "runtime/base/tunable_size.h"
#include "server/redis/data/redis_transaction.h"

namespace orrery {
namespace {

/// Buckets and nodes are made so large, and divided when they are twice as large. Nodes get one more entry. All sizes
/// of indexes and sparse lists share one site, because small collections reach this code only if all of them are small.
constexpr TunableSize kBucketRows("size.redis.rank_index", 64);
constexpr TunableSize kNodeEntries("size.redis.rank_index", 15);
/// A collection with no more buckets' worth of rows gets no index.
constexpr uint64_t kUnindexedBuckets = 4;
constexpr uint64_t kIndexLevelsMax = 64;

Status DamagedIndex() {
  return {StatusCode::kCorruption, "the index of a collection disagrees with its members"};
}

/// The last entry that begins at or before `position`, or the first.
size_t EntryOfPosition(const auto& entries, ByteView position) {
  const auto begins_before = [position](const auto& entry) { return entry.begin <= position; };
  const auto second = entries.begin() + 1;
  return static_cast<size_t>(std::partition_point(second, entries.end(), begins_before) - second);
}

}  // namespace

Result<RedisRankIndex::Node*> RedisRankIndex::Load(const Node* parent, const Entry& entry) {
  const auto fits = [parent](const Node& node) { return parent == nullptr || node.level + 1 == parent->level; };
  if (const auto known = nodes_.find(entry.child); known != nodes_.end()) {
    return fits(known->second) && !known->second.entries.empty() ? Result(&known->second) : DamagedIndex();
  }
  if (!is_stored_) return &(nodes_[0] = {.entries = {{.count = count_, .is_changed = true}}, .is_changed = true});
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, transaction_->GetRow(prefix_ + NumberBytes(entry.child)));
  if (!row) return DamagedIndex();
  Decoder decoder(*row);
  Node node{.level = decoder.Varint()};
  if (parent == nullptr) last_id_ = decoder.Varint();
  uint64_t left = entry.count;
  while (decoder.ok() && !decoder.AtEnd()) {
    Entry next{.begin = Bytes(decoder.LengthPrefixed()), .count = decoder.Varint()};
    if (node.level > 0) next.child = decoder.Varint();
    const bool is_ordered = node.entries.size() < 2 || node.entries.back().begin < next.begin;
    if (next.count > left || !is_ordered || next.child > last_id_) return DamagedIndex();
    left -= next.count;
    PushInSlices(node.entries, std::move(next));
  }
  const bool is_sane = node.level < kIndexLevelsMax && last_id_ <= kRedisMembersMax && !node.entries.empty();
  if (!decoder.ok() || left != 0 || !is_sane || !fits(node)) return DamagedIndex();
  return &(nodes_[entry.child] = std::move(node));
}

Result<RedisRankIndex::Bucket> RedisRankIndex::Descend(FunctionRef<size_t(Node&, uint64_t)> choose) {
  Bucket bucket;
  ORRERY_ASSIGN_OR_RETURN(Node * node, Root());
  while (true) {
    const size_t at = choose(*node, bucket.before);
    const std::vector<Entry>& entries = node->entries;
    for (size_t i = 0; i < at; ++i) bucket.before += entries[i].count;
    if (at > 0) bucket.begin = entries[at].begin;
    if (at + 1 < entries.size()) bucket.end = entries[at + 1].begin;
    bucket.count = entries[at].count;
    if (node->level == 0) return bucket;
    ORRERY_ASSIGN_OR_RETURN(node, Load(node, entries[at]));
  }
}

Result<RedisRankIndex::Bucket> RedisRankIndex::Find(ByteView position) {
  return Descend([position](const Node& node, uint64_t) { return EntryOfPosition(node.entries, position); });
}

Result<RedisRankIndex::Bucket> RedisRankIndex::FindRank(uint64_t rank) {
  ORRERY_ASSERT(rank < count_);
  return Descend([rank](const Node& node, uint64_t before) {
    size_t at = 0;
    while (at + 1 < node.entries.size() && (before += node.entries[at].count) <= rank) ++at;
    return at;
  });
}

Status RedisRankIndex::Change(ByteView position, bool adds) {
  if (is_stored_ || !nodes_.empty()) {
    std::vector<Entry*> path;
    const auto choose = [&](Node& node, uint64_t) {
      const size_t at = EntryOfPosition(node.entries, position);
      node.is_changed = true;
      path.push_back(&node.entries[at]);
      return at;
    };
    ORRERY_RETURN_IF_ERROR(Descend(choose).status());
    for (Entry* entry : path) {
      if (!adds && entry->count == 0) return DamagedIndex();
      adds ? ++entry->count : --entry->count;
      entry->is_changed = true;
    }
  }
  adds ? ++count_ : --count_;
  return Status::Ok();
}

Status RedisRankIndex::AppendBuckets(Entry entry, const Bucket& bucket, Cutter cut, std::vector<Entry>& out) {
  const uint64_t rows = kBucketRows.Get();
  if (!out.empty() && out.back().count + entry.count <= rows) {
    out.back().count += entry.count;
    return Status::Ok();
  }
  const bool is_large = entry.is_changed && entry.count > 2 * rows;
  out.push_back({.begin = std::move(entry.begin), .count = entry.count});
  if (!is_large) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(std::vector<Cut> cuts, cut(bucket, rows));
  for (Cut& next : cuts) {
    const uint64_t rest = bucket.count - next.before;
    ORRERY_ASSERT(next.before < bucket.count && rest < out.back().count);
    out.back().count -= rest;
    PushInSlices(out, {.begin = std::move(next.begin), .count = rest});
  }
  return Status::Ok();
}

Status RedisRankIndex::AppendNodes(Entry entry, std::vector<Entry>& out) {
  const size_t each = kNodeEntries.Get() + 1;
  Node& node = nodes_.at(entry.child);
  out.push_back({.begin = std::move(entry.begin), .count = entry.count, .child = entry.child});
  if (node.entries.size() <= 2 * each) return Status::Ok();
  std::vector<Entry> all = std::exchange(node.entries, {});
  out.back().count = 0;
  for (size_t i = 0; i < all.size(); ++i) {
    YieldAfterWork();
    if (i > 0 && i % each == 0 && all.size() - i >= each) {
      PushInSlices(out, {.begin = all[i].begin, .child = ++last_id_});
      nodes_[last_id_] = {.level = node.level, .is_changed = true};
    }
    out.back().count += all[i].count;
    nodes_.at(out.back().child).entries.push_back(std::move(all[i]));
  }
  return Status::Ok();
}

/// Entries without rows are dropped, and their ranges fall to a neighbor.
Status RedisRankIndex::Balance(Node& node, const Bucket& whole, Cutter cut) {
  std::vector<Entry> old = std::exchange(node.entries, {});
  for (size_t i = 0; i < old.size(); ++i) {
    Entry& entry = old[i];
    Bucket part;
    if (entry.is_changed) {
      part = {.begin = i == 0 ? whole.begin : entry.begin,
              .end = i + 1 < old.size() ? old[i + 1].begin : whole.end,
              .count = entry.count};
    }
    if (node.level == 0) {
      if (entry.count > 0) ORRERY_RETURN_IF_ERROR(AppendBuckets(std::move(entry), part, cut, node.entries));
    } else if (!entry.is_changed) {
      node.entries.push_back(std::move(entry));
    } else {
      ORRERY_RETURN_IF_ERROR(Balance(nodes_.at(entry.child), part, cut));
      if (entry.count > 0) ORRERY_RETURN_IF_ERROR(AppendNodes(std::move(entry), node.entries));
    }
  }
  return Status::Ok();
}

Status RedisRankIndex::Save(Cutter cut) {
  if (!is_stored_ && count_ <= kUnindexedBuckets * kBucketRows.Get()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(Node* const root, Root());
  root->is_changed = true;
  ORRERY_RETURN_IF_ERROR(Balance(*root, {.count = count_}, cut));
  // The root keeps its number, 0, so its entries move down or up.
  while (root->entries.size() > 2 * (kNodeEntries.Get() + 1)) {
    const uint64_t child = ++last_id_;
    nodes_[child] = {.level = root->level++, .entries = std::exchange(root->entries, {}), .is_changed = true};
    ORRERY_RETURN_IF_ERROR(AppendNodes({.count = count_, .child = child}, root->entries));
  }
  while (root->level > 0 && root->entries.size() == 1) {
    ORRERY_ASSIGN_OR_RETURN(Node* const child, Load(root, root->entries.front()));
    *root = {.level = child->level, .entries = std::exchange(child->entries, {}), .is_changed = true};
    child->is_changed = true;
  }
  if (root->entries.size() == 1) root->entries.clear();
  return Write();
}

Status RedisRankIndex::Write() {
  const bool was_stored = std::exchange(is_stored_, !nodes_.at(0).entries.empty());
  for (; !nodes_.empty(); nodes_.erase(nodes_.begin())) {
    const auto& [id, node] = *nodes_.begin();
    if (!node.is_changed || (!was_stored && !is_stored_)) continue;
    const Bytes key = prefix_ + NumberBytes(id);
    if (node.entries.empty()) {
      ORRERY_RETURN_IF_ERROR(transaction_->EraseRow(key));
      continue;
    }
    Bytes row;
    Encoder encoder(row);
    encoder.Varint(node.level);
    if (id == 0) encoder.Varint(last_id_);
    for (const Entry& entry : node.entries) {
      encoder.LengthPrefixed(&entry == &node.entries.front() ? ByteView() : ByteView(entry.begin)).Varint(entry.count);
      if (node.level > 0) encoder.Varint(entry.child);
    }
    ORRERY_RETURN_IF_ERROR(transaction_->PutUpkeepRow(key, std::move(row)));
  }
  return Status::Ok();
}

}  // namespace orrery
