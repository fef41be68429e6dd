#include "pd/etcd/etcd_watch_index.h"

#include <tuple>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"

namespace orrery {
namespace {

constexpr TunableSize kEtcdDispatchSteps("size.pd.etcd.dispatch_steps", 256);

/// Where a range ends. Greater ones contain more.
struct EtcdReach {
  bool is_open = false;
  ByteView key;
  bool includes_key = false;

  static EtcdReach Of(const EtcdRange& range) {
    return {.is_open = range.is_open(),
            .key = range.end.empty() ? range.begin : range.end,
            .includes_key = range.end.empty()};
  }
  bool Covers(ByteView other) const { return is_open || other < key || (includes_key && other == key); }
  friend bool operator<(const EtcdReach& a, const EtcdReach& b) {
    return std::tie(a.is_open, a.key, a.includes_key) < std::tie(b.is_open, b.key, b.includes_key);
  }
};

}  // namespace

/// An interval tree, as a treap: ordered by where the ranges begin, with greater priorities nearer to the root.
struct EtcdWatchIndex::Node {
  EtcdRange range;
  uint64_t ticket = 0;
  uint64_t priority = 0;
  Owner* owner = nullptr;
  int64_t id = 0;
  EtcdReach reach = {};  ///< The greatest of its subtree.
  Tree left = nullptr;
  Tree right = nullptr;

  Tree& ChildFor(ByteView other_begin, uint64_t other_ticket) {
    return std::tie(other_begin, other_ticket) < std::tie(range.begin, ticket) ? left : right;
  }
  void UpdateReach() {
    reach = EtcdReach::Of(range);
    if (left != nullptr && reach < left->reach) reach = left->reach;
    if (right != nullptr && reach < right->reach) reach = right->reach;
  }
};

EtcdWatchIndex::EtcdWatchIndex(Random random) : random_(random) {}

EtcdWatchIndex::~EtcdWatchIndex() = default;

bool EtcdWatchIndex::Dispatch(const EtcdState& state) {
  const EtcdPosition end{.revision = state.head().revision + 1};
  const EtcdHistory::Log& log = state.history().log();
  // A snapshot or a new replica may have replaced the state.
  const bool is_lost = next_.revision < state.head().compacted || end < next_;
  for (size_t steps = 0; root_ != nullptr && next_ != end; ++steps) {
    if (kEtcdDispatchSteps.ReachedBy(steps)) return false;
    CountWork(2);
    if (is_lost) {
      Resume(*root_);
      continue;
    }
    const auto change = log.lower_bound(next_);
    if (change == log.end()) break;
    next_ = change->first;
    if (const Node* const node = Find(change->second.key)) {
      Resume(*node);
    } else {
      const auto later = std::next(change);
      next_ = later == log.end() ? end : later->first;
    }
  }
  next_ = end;
  return true;
}

void EtcdWatchIndex::Resume(const Node& node) {
  Owner& owner = *node.owner;
  const int64_t id = node.id;
  Erase(root_, node.range.begin, node.ticket);
  owner.Resume(id, next_.revision);
}

uint64_t EtcdWatchIndex::Add(EtcdRange range, Owner& owner, int64_t id) {
  CountWork(2);
  Insert(root_, std::make_unique<Node>(Node{
                    .range = range, .ticket = ++tickets_, .priority = random_.NextU64(), .owner = &owner, .id = id}));
  return tickets_;
}

void EtcdWatchIndex::Remove(EtcdRange range, uint64_t ticket) {
  Erase(root_, range.begin, ticket);
}

/// If the left subtree reaches the key and holds no match, one of its ranges begins behind the key, as all later do.
const EtcdWatchIndex::Node* EtcdWatchIndex::Find(ByteView key) const {
  const Node* node = root_.get();
  while (node != nullptr && !node->range.Contains(key)) {
    node = node->left != nullptr && node->left->reach.Covers(key) ? node->left.get() : node->right.get();
  }
  return node;
}

void EtcdWatchIndex::Insert(Tree& tree, Tree node) {
  if (tree == nullptr) {
    tree = std::move(node);
    return tree->UpdateReach();
  }
  Tree& child = tree->ChildFor(node->range.begin, node->ticket);
  Insert(child, std::move(node));
  if (child->priority > tree->priority) {
    Tree risen = std::move(child);
    Tree& inner = &child == &tree->left ? risen->right : risen->left;
    child = std::move(inner);
    tree->UpdateReach();
    inner = std::move(tree);
    tree = std::move(risen);
  }
  tree->UpdateReach();
}

void EtcdWatchIndex::Erase(Tree& tree, ByteView begin, uint64_t ticket) {
  ORRERY_ASSERT(tree != nullptr);
  if (tree->ticket == ticket) {
    tree = Join(std::move(tree->left), std::move(tree->right));
    return;
  }
  Erase(tree->ChildFor(begin, ticket), begin, ticket);
  tree->UpdateReach();
}

EtcdWatchIndex::Tree EtcdWatchIndex::Join(Tree left, Tree right) {
  if (left == nullptr) return right;
  if (right == nullptr) return left;
  if (left->priority > right->priority) {
    left->right = Join(std::move(left->right), std::move(right));
    left->UpdateReach();
    return left;
  }
  right->left = Join(std::move(left), std::move(right->left));
  right->UpdateReach();
  return right;
}

}  // namespace orrery
