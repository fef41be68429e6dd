#include "raft/kv/log_end.h"

#include <algorithm>

namespace orrery {

WriteMemory& LogEnd::Memory() {
  if (!memory_) {
    ORRERY_ASSERT(
        std::none_of(pending_.begin(), pending_.end(), [](const Slot& slot) { return slot.write.id.named(); }));
    memory_ = applied_;
  }
  memory_->MoveClock(clock_ms());
  return *memory_;
}

PendingWrite* LogEnd::Find(const WriteId& id) {
  for (names_indexed_ = std::max(names_indexed_, first_); names_indexed_ < first_ + pending_.size(); ++names_indexed_) {
    const Slot& slot = pending_[names_indexed_ - first_];
    if (!slot.taken && slot.write.id.named()) {
      names_[{slot.write.id.session, slot.write.id.number}] = names_indexed_;
    }
  }
  const auto found = names_.find({id.session, id.number});
  return found == names_.end() ? nullptr : &pending_[found->second - first_].write;
}

PendingWrite* LogEnd::FindClock(uint64_t ms) {
  for (const auto& [place, clock_ms] : clocks_) {
    if (clock_ms >= ms) return &pending_[place - first_].write;
  }
  return nullptr;
}

void LogEnd::IndexRows() {
  for (rows_indexed_ = std::max(rows_indexed_, first_); rows_indexed_ < first_ + pending_.size(); ++rows_indexed_) {
    for (const RowChange& change : pending_[rows_indexed_ - first_].write.rows) {
      const RowName row{.family = change.family, .key = change.key};
      rows_.erase(row);  // Its key may die before this one.
      rows_.emplace(row, LastChange{.place = rows_indexed_, .change = &change});
    }
  }
}

std::optional<std::optional<ByteView>> LogEnd::Value(ColumnFamily family, ByteView key) {
  ORRERY_ASSERT(certain());
  IndexRows();
  const auto found = rows_.find(RowName{.family = family, .key = key});
  if (found == rows_.end()) return std::nullopt;
  const std::optional<Bytes>& value = found->second.change->value;
  return value ? std::optional<ByteView>(*value) : std::optional<ByteView>();
}

uint64_t LogEnd::Append(PendingWrite write) {
  const uint64_t place = first_ + pending_.size();
  if (write.id.named()) {
    const bool failed = write.outcome.effect != WriteOutcome::Effect::kTookEffect;
    const WriteMemory::Verdict verdict = Memory().Admit(write.id, failed);
    ORRERY_ASSERT(verdict == WriteMemory::Verdict::kNew);
  }
  if (write.clock_ms != 0) {
    ORRERY_ASSERT(write.clock_ms > clock_ms());
    clocks_.emplace_back(place, write.clock_ms);
  }
  pending_.push_back(Slot{.write = std::move(write)});
  return place;
}

PendingWrite LogEnd::Take(uint64_t place, Fate fate) {
  ORRERY_ASSERT(place >= first_);
  ORRERY_ASSERT(place - first_ < pending_.size());
  Slot& slot = pending_[place - first_];
  ORRERY_ASSERT(!slot.taken);
  slot.taken = true;
  PendingWrite write = std::exchange(slot.write, PendingWrite());
  Unindex(write, place);
  if (fate == Fate::kNoEffect) {
    if (write.id.named()) Memory().TakeBack(write.id);
    Doubt();
  }
  while (!pending_.empty() && pending_.front().taken) {
    pending_.pop_front();
    ++first_;
  }
  return write;
}

void LogEnd::Unindex(const PendingWrite& write, uint64_t place) {
  if (place < names_indexed_ && write.id.named()) names_.erase({write.id.session, write.id.number});
  if (write.clock_ms != 0) std::erase(clocks_, std::pair(place, write.clock_ms));
  if (place >= rows_indexed_) return;
  for (const RowChange& change : write.rows) {
    const auto found = rows_.find(RowName{.family = change.family, .key = change.key});
    if (found != rows_.end() && found->second.place == place) rows_.erase(found);
  }
}

void LogEnd::Doubt() {
  doubtful_until_ = first_ + pending_.size() - 1;
  rows_.clear();
  rows_indexed_ = 1;
}

}  // namespace orrery
