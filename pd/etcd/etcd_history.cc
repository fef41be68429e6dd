#include "pd/etcd/etcd_history.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery {

const EtcdHistory::Entry* EtcdHistory::Find(ByteView key, int64_t revision) const {
  const auto found = index_.find(key);
  return found == index_.end() ? nullptr : Find(found->second, revision);
}

const EtcdHistory::Entry* EtcdHistory::Find(const std::vector<EtcdPosition>& positions, int64_t revision) const {
  const auto later = std::ranges::upper_bound(positions, revision, {}, &EtcdPosition::revision);
  return later == positions.begin() ? nullptr : &*log_.find(*std::prev(later));
}

void EtcdHistory::Append(EtcdPosition at, EtcdVersion version) {
  ORRERY_ASSERT(log_.empty() || log_.rbegin()->first < at);
  cost_ += version.cost();
  index_[version.key].push_back(at);
  log_.emplace_hint(log_.end(), at, std::move(version));
}

void EtcdHistory::Erase(EtcdPosition at) {
  const auto entry = log_.find(at);
  cost_ -= entry->second.cost();
  log_.erase(entry);
}

void EtcdHistory::Truncate(int64_t revision) {
  while (!log_.empty() && log_.rbegin()->first.revision >= revision) {
    const auto key = index_.find(log_.rbegin()->second.key);
    Erase(key->second.back());
    key->second.pop_back();
    if (key->second.empty()) index_.erase(key);
  }
}

void EtcdHistory::Sweep(int64_t from, int64_t to, FunctionRef<void(EtcdPosition)> on_removed) {
  for (auto next = log_.lower_bound({.revision = from}); next != log_.end() && next->first.revision <= to;) {
    const EtcdPosition looked_at = next->first;
    const auto key = index_.find(next->second.key);
    std::vector<EtcdPosition>& positions = key->second;
    const Entry& visible = *Find(positions, to);
    const bool keeps_visible = !visible.second.is_deletion() && visible.first.revision < to;
    const auto kept = std::ranges::lower_bound(positions, keeps_visible ? visible.first : EtcdPosition{.revision = to});
    std::for_each(positions.begin(), kept, [&](EtcdPosition at) {
      on_removed(at);
      Erase(at);
    });
    positions.erase(positions.begin(), kept);
    if (positions.empty()) index_.erase(key);
    next = log_.upper_bound(looked_at);
  }
}

}  // namespace orrery
