#include "faults/invariants/log_durability.h"

#include <fmt/core.h>

namespace orrery::faults {

void LogDurability::OnStarted(RegionId region, const raft::RaftView& view) {
  replicas_[region] = Replica{.last_index = view.last_index, .term_ready = view.term_ready};
}

std::string LogDurability::OnView(RegionId region, const raft::RaftView& view) {
  if (view.installing) {  // A snapshot becomes durable as tables.
    OnStarted(region, view);
    return "";
  }
  Replica& replica = replicas_[region];
  if (view.last_index > replica.last_index) replica.entries.push_back({replica.last_index.Next(), disk_.EndOfLogs()});
  if (view.term_ready > replica.term_ready) replica.votes.push_back({view.term_ready, disk_.EndOfLogs()});
  replica.last_index = view.last_index;
  replica.term_ready = view.term_ready;
  const bool entries = Confirm(replica.entries, view.persisted);
  const bool votes = Confirm(replica.votes, view.persisted_ready);
  if (entries && votes) return "";
  return fmt::format("region {}: peer {} calls {} durable, but nothing that was written since then has been synced",
                     region.value(), view.id.value(),
                     entries ? fmt::format("its vote in term {}", view.term.value())
                             : fmt::format("entry {}", view.persisted.value()));
}

void LogDurability::OnMerging(RegionId region, bool merging, uint64_t boot) {
  if (merging) merging_.try_emplace(region, Mark<uint64_t>{boot, disk_.EndOfLogs()});
  if (!merging) merging_.erase(region);
}

bool LogDurability::IsMergeLosable(RegionId region, uint64_t boot) const {
  const auto mark = merging_.find(region);
  return mark != merging_.end() && mark->second.number == boot && !disk_.IsDurableBeyond(mark->second.end);
}

template <class Number>
bool LogDurability::Confirm(std::deque<Mark<Number>>& marks, Number durable) const {
  std::optional<sim::SimDisk::LogEnd> end;
  for (; !marks.empty() && marks.front().number <= durable; marks.pop_front()) end = marks.front().end;
  return !end || disk_.IsDurableBeyond(*end);
}

}  // namespace orrery::faults
