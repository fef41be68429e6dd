#include "faults/trace/promise_ledger.h"

#include <fmt/core.h>

#include <algorithm>

#include "faults/trace/key_text.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {

void PromiseLedger::OnLeader(StoreId store, RegionId region, Term term) {
  ReadKeeper& leader = leaders_[region];
  if (term >= leader.term) leader = {.store = store, .region = region, .term = term};
}

void PromiseLedger::OnBoot(StoreId store) {
  newest_reads_.erase(store);
  for (auto& [region, leader] : leaders_) {
    if (leader.store == store) leader.store = StoreId();
  }
}

PromiseLedger::ReadKeeper PromiseLedger::LeaderOf(RegionId region) const {
  const auto found = leaders_.find(region);
  return found == leaders_.end() ? ReadKeeper() : found->second;
}

void PromiseLedger::OnReadAnswered(const ReadKeeper& keeper, Timestamp at) {
  if (!keeper.store.valid() || at == txn::kNewest) return;
  if (keeper.region.valid()) {
    const ReadKeeper leader = LeaderOf(keeper.region);
    if (leader.store != keeper.store || leader.term != keeper.term) return;  // Its successor may have been asked.
  }
  Timestamp& newest = newest_reads_[keeper.store];
  newest = std::max(newest, at);
}

Timestamp PromiseLedger::NewestReadOf(StoreId store) const {
  const auto found = newest_reads_.find(store);
  return found == newest_reads_.end() ? Timestamp() : found->second;
}

Timestamp PromiseLedger::OnResolved(ByteView begin, ByteView end, Timestamp mark) {
  if (versions_.IsExempt("")) return mark;  // No deleted range reaches that key: all that was recorded is void.
  resolved_.Raise(begin, end, mark);
  const Timestamp safe = std::min(mark, safe_points_.Least(begin, end));
  const std::optional<Timestamp> lock = versions_.OldestLock(begin, end, safe);
  return lock ? lock->Previous() : safe;
}

void PromiseLedger::OnLock(ByteView key, Timestamp start) {
  const Timestamp mark = resolved_.At(key);
  if (start > mark || versions_.IsExempt(key)) return;
  report_(kInvariant,
          fmt::format("{}: the lock of start_ts {} is written, but the key was reported as resolved up to {}",
                      TracedKey(key), start.value(), mark.value()),
          "resolved");
}

void PromiseLedger::OnWrite(ByteView key, const WriteId& id, uint64_t version) {
  auto place = last_writes_.lower_bound(key);
  if (place == last_writes_.end() || place->first != key) place = last_writes_.emplace_hint(place, key, LastWrite());
  place->second = {.id = id, .version = version};
}

LogIndex PromiseLedger::LastRowChange(RegionId region, Term term) const {
  const auto found = last_row_changes_.find(region);
  return found == last_row_changes_.end() || found->second.first != term ? LogIndex() : found->second.second;
}

size_t PromiseLedger::CountForgottenWrites(ByteView begin, ByteView end, uint64_t version,
                                           FunctionRef<bool(const WriteId&)> is_new) const {
  size_t forgotten = 0;
  for (auto last = last_writes_.lower_bound(begin); last != last_writes_.end() && (end.empty() || last->first < end);
       ++last) {
    if (last->second.version < version && is_new(last->second.id) && !versions_.IsExempt(last->first)) ++forgotten;
  }
  return forgotten;
}

}  // namespace orrery::faults
