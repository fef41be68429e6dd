#include "workloads/backup/raw_history.h"

#include <fmt/core.h>

#include <algorithm>

namespace orrery {
namespace {

constexpr uint64_t kAbsentContent = UINT64_MAX;

/// The writes that explain `content`. Null stands for the key's absence at the beginning.
std::vector<RawHistory::Write*> Explanations(std::vector<RawHistory::Write>& writes, uint64_t content,
                                             Timestamp earliest, Timestamp latest) {
  std::vector<RawHistory::Write*> found;
  bool is_overwritten = false;  // By a later write, before `earliest`.
  size_t last_done = 0;         // The count of the last write that was acknowledged before `earliest`.
  for (size_t count = writes.size(); count > 0; --count) {
    RawHistory::Write& write = writes[count - 1];
    const bool may_precede = !write.has_failed && write.before < latest;
    // One of unknown outcome may take effect after all later ones, until it is seen.
    const bool is_gone = write.is_acknowledged ? is_overwritten : write.seen_among != 0 && write.seen_among < last_done;
    if (write.content.value_or(kAbsentContent) == content && may_precede && !is_gone) found.push_back(&write);
    const bool is_done = write.after != Timestamp() && write.after < earliest;
    if (is_done) last_done = std::max(last_done, count);
    is_overwritten |= is_done || write.seen_among != 0;
  }
  if (content == kAbsentContent && !is_overwritten) found.push_back(nullptr);
  return found;
}

}  // namespace

std::string RawHistory::Judge(const std::map<Bytes, uint64_t>& found, Timestamp earliest, Timestamp latest) {
  for (const auto& [key, number] : found) {
    if (!writes_.contains(key)) return "raw key " + Printable(key) + " was never written";
  }
  for (auto& [key, writes] : writes_) {
    const auto row = found.find(key);
    const uint64_t content = row == found.end() ? kAbsentContent : row->second;
    const std::vector<Write*> explanations = Explanations(writes, content, earliest, latest);
    Write* const only = explanations.size() == 1 ? explanations.front() : nullptr;
    if (only != nullptr && !only->is_acknowledged && only->seen_among == 0) only->seen_among = writes.size();
    if (!explanations.empty()) continue;
    return fmt::format("raw key {} {}, which is not its state at any time from {} to {}", Printable(key),
                       row != found.end()
                           ? fmt::format("has value {} {} a TTL", content / 2, content % 2 == 1 ? "with" : "without")
                           : "is absent",
                       earliest.value(), latest.value());
  }
  return "";
}

}  // namespace orrery
