#include "server/redis/data/row_sampler.h"

#include <algorithm>
#include <utility>

namespace orrery {
namespace {

/// A leaf has fewer rows.
constexpr uint32_t kLeafRows = 128;
/// A draw takes about so many descents, and is exact among the rows that a descent reaches at least one such part as
/// often as it should.
constexpr double kDescentsPerDraw = 4;
/// After so many any leaf will do, because the count may be wrong.
constexpr int kRejectionsMax = 256;

}  // namespace

RedisRowSampler::RedisRowSampler(RedisTransaction& transaction, Random& random, const RedisRange& range, Unit unit,
                                 std::optional<uint64_t> count)
    : transaction_(transaction),
      random_(random),
      range_{.begin = range.begin, .end = range.end, .keys_only = true},
      unit_(unit),
      count_(count),
      seen_bytes_(256) {}

Result<std::optional<Bytes>> RedisRowSampler::Draw() {
  for (int rejections = 0;; ++rejections) {
    ORRERY_RETURN_IF_ERROR(Descend(rejections < kRejectionsMax));
    if (!leaf_.empty()) return std::optional(std::move(leaf_[random_.Below(leaf_.size())]));
    if (root_.size == 0) return std::optional<Bytes>();
  }
}

Result<std::optional<Bytes>> RedisRowSampler::Explore() {
  ORRERY_RETURN_IF_ERROR(Descend(false));
  return leaf_.empty() ? std::nullopt : std::optional(std::move(leaf_[random_.Below(leaf_.size())]));
}

Status RedisRowSampler::Descend(bool may_reject) {
  std::vector<Node*> path;
  Node* node = &root_;
  RedisRange range = range_;
  RedisRange parent_range;
  double chance = 1;
  while (true) {
    leaf_.clear();
    if (node->state == Node::State::kUnread) ORRERY_RETURN_IF_ERROR(Read(*node, range));
    if (node->state == Node::State::kLeaf) break;
    path.push_back(node);
    parent_range = range;
    const size_t child = ChooseChild(*node, chance);
    if (child > 0) range.begin = node->prefix + node->children[child].first_byte;
    if (child + 1 < node->children.size()) range.end = node->prefix + node->children[child + 1].first_byte;
    node = &node->children[child];
  }
  if (node->size == 0 && !path.empty()) ORRERY_RETURN_IF_ERROR(Prune(*path.back(), parent_range));
  for (; !path.empty(); path.pop_back()) {
    Node& inner = *path.back();
    const double least = unit_ == Unit::kRow ? kLeafRows : 2;
    const auto may_have_rows = [](const Node& child) { return child.size > 0 || child.state == Node::State::kUnread; };
    const auto filled = static_cast<double>(std::ranges::count_if(inner.children, may_have_rows));
    inner.size = std::max(least, MeanChildSize(inner) * filled);
  }
  const double warranted = node->size / (chance * std::max(total(), 1.0) * kDescentsPerDraw);
  if (node->size == 0 || (may_reject && warranted < 1 && !random_.Chance(warranted))) {
    leaf_.clear();
    return Status::Ok();
  }
  return leaf_.empty() ? ReadFirstUnits(range).status() : Status::Ok();
}

double RedisRowSampler::MeanChildSize(const Node& node) {
  double sum = 0;
  double filled = 0;
  for (const Node& child : node.children) {
    sum += child.size;
    if (child.size > 0) ++filled;
  }
  YieldAfterWork();
  return sum / std::max(filled, 1.0);
}

Status RedisRowSampler::Read(Node& node, const RedisRange& range) {
  ORRERY_ASSIGN_OR_RETURN(const bool complete, ReadFirstUnits(range));
  node.state = Node::State::kLeaf;
  node.size = static_cast<double>(leaf_.size());
  if (complete) return Status::Ok();
  RedisRange backwards = range;
  backwards.reverse = true;
  backwards.limit = 1;
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> last_row, transaction_.Scan(backwards));
  if (last_row.empty()) return Status::Ok();
  const Bytes last = UnitOf(std::move(last_row.front().key));
  if (last == leaf_.back()) return Status::Ok();
  const Bytes first = leaf_.front();
  const auto common = static_cast<size_t>(std::ranges::mismatch(first, last).in1 - first.begin());
  if (common == last.size()) return Status::Ok();  // Only among rows that are not Redis data.
  leaf_.push_back(last);
  for (const Bytes& key : leaf_) {
    constexpr size_t kBytesLookedAt = 16;
    for (const char byte : ByteView(key).substr(std::min(common, key.size()), kBytesLookedAt)) {
      seen_bytes_[static_cast<uint8_t>(byte)] = true;
    }
  }
  node.state = Node::State::kInner;
  node.prefix = first.substr(0, common);
  node.children.emplace_back();
  const int low = common == first.size() ? -1 : static_cast<uint8_t>(first[common]);
  for (int byte = low + 1; byte <= static_cast<uint8_t>(last[common]); ++byte) {
    if (seen_bytes_[static_cast<size_t>(byte)]) node.children.push_back({.first_byte = static_cast<char>(byte)});
  }
  return Status::Ok();
}

Status RedisRowSampler::Prune(Node& node, RedisRange range) {
  constexpr int kSeeksMax = 16;
  if (std::exchange(node.pruned, true)) return Status::Ok();
  range.limit = 1;
  std::vector<Node>& children = node.children;
  size_t next = 1;  // The first child holds the node's first row, and the last one its last row.
  for (int seeks = 0; seeks < kSeeksMax && next + 1 < children.size(); ++seeks, ++next) {
    range.begin = node.prefix + children[next].first_byte;
    ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> rows, transaction_.Scan(range));
    if (rows.empty()) break;
    for (; next + 1 < children.size() && node.prefix + children[next + 1].first_byte <= rows.front().key; ++next) {
      children[next].state = Node::State::kLeaf;
    }
  }
  return Status::Ok();
}

Result<bool> RedisRowSampler::ReadFirstUnits(RedisRange range) {
  range.limit = kLeafRows;
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, transaction_.Scan(range));
  leaf_.clear();
  for (KeyValue& row : rows) {
    Bytes unit = UnitOf(std::move(row.key));
    if (leaf_.empty() || leaf_.back() != unit) leaf_.push_back(std::move(unit));
  }
  return rows.size() < kLeafRows;
}

size_t RedisRowSampler::ChooseChild(const Node& node, double& chance) {
  double known = 0;
  double uncertain = 0;
  for (const Node& child : node.children) {
    known += child.size;
    if (child.state != Node::State::kLeaf) ++uncertain;
  }
  // What is missing from the size that the path so far has assumed may lie in any child that is not a leaf.
  const double missing = std::max(0.0, chance * total() - known) / std::max(uncertain, 1.0);
  const double guess = std::max({1.0, MeanChildSize(node), missing});
  const auto weight = [&](const Node& child) {
    if (child.state == Node::State::kUnread) return guess;
    return child.state == Node::State::kLeaf ? child.size : child.size + missing;
  };
  size_t chosen = 0;
  double sum = 0;
  for (size_t i = 0; i < node.children.size(); ++i) {
    const double own = weight(node.children[i]);
    sum += own;
    if (own > 0 && (own == sum || random_.Chance(own / sum))) chosen = i;
  }
  YieldAfterWork(1 + node.children.size() / 32);
  if (sum > 0) chance *= weight(node.children[chosen]) / sum;
  return chosen;
}

Bytes RedisRowSampler::UnitOf(Bytes key) const {
  if (unit_ == Unit::kRow) return key;
  YieldAfterWork(WorkOfBytes(4 * key.size()));
  if (const std::optional<RedisPlaceParts> parts = ParseRedisPlace(key)) key.resize(key.size() - parts->rest.size());
  return key;
}

}  // namespace orrery
