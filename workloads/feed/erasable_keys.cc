#include "workloads/feed/erasable_keys.h"

#include <fmt/core.h>

#include <utility>

namespace orrery {

void ErasableKeys::Begin(size_t generation, const Bytes& key, Bytes value, Timestamp start) {
  writes_[key] = {.generation = generation, .value = std::move(value), .start = start};
}

std::vector<Bytes> ErasableKeys::BeginErasing(Timestamp now) {
  std::vector<Bytes> committed;
  for (const auto& [key, write] : writes_) {
    if (write.generation == generation() && write.commit != Timestamp()) committed.push_back(key);
  }
  erasing_.back() = now;
  erasing_.emplace_back();
  return committed;
}

std::string ErasableKeys::Judge(const Rows& rows, Timestamp at, Past past,
                                FunctionRef<bool(const Bytes& key)> may_return) {
  for (const auto& [key, value] : rows) {
    const auto found = writes_.find(key);
    if (found == writes_.end() || found->second.value != value) {
      return fmt::format("has {} with a value that nobody wrote", Printable(key));
    }
    Write& write = found->second;
    // An attempt that the deletion has erased may have committed earlier than the one that was acknowledged.
    const bool is_exact =
        !MayBeErased(write.generation) || (past == Past::kKept && write.commit < erasing_[write.generation]);
    if (at <= write.start || (is_exact && at < write.commit)) return fmt::format("has {} before its commit", key);
    // A deletion also removes the record that bars late copies of a failed write.
    if (write.has_failed && !MayBeErased(write.generation)) return fmt::format("has {}, whose write failed", key);
    if (write.erased != Timestamp() && write.erased <= at && !may_return(key)) {
      return fmt::format("has {}, whose deletion was acknowledged before {}", key, write.erased.value());
    }
    if (write.seen == Timestamp() || at < write.seen) write.seen = at;
  }
  for (const auto& [key, write] : writes_) {
    const Timestamp due = write.commit != Timestamp() ? write.commit : write.seen;
    const bool may_be_erased =
        MayBeErased(write.generation) && (past == Past::kLost || erasing_[write.generation] <= at);
    if (due == Timestamp() || due > at || may_be_erased || rows.contains(key)) continue;
    return fmt::format("lacks {}, which was committed by {}", key, due.value());
  }
  return "";
}

}  // namespace orrery
