#include "workloads/backup/raw_history.h"

#include <fmt/core.h>

namespace orrery {
namespace {

constexpr uint64_t kAbsentContent = UINT64_MAX;

bool MayHold(const std::vector<RawHistory::Write>& writes, uint64_t content, Timestamp earliest, Timestamp latest) {
  bool is_overwritten = false;  // By a later write, before `earliest`.
  for (auto write = writes.rbegin(); write != writes.rend(); ++write) {
    const bool may_precede = !write->has_failed && write->before < latest;
    // One of unknown outcome may take effect after all later ones.
    if (write->content.value_or(kAbsentContent) == content && may_precede &&
        !(is_overwritten && write->is_acknowledged))
      return true;
    is_overwritten |= write->after != Timestamp() && write->after < earliest;
  }
  return content == kAbsentContent && !is_overwritten;
}

}  // namespace

std::string RawHistory::Judge(const std::map<Bytes, uint64_t>& found, Timestamp earliest, Timestamp latest) const {
  for (const auto& [key, number] : found) {
    if (!writes_.contains(key)) return "raw key " + Printable(key) + " was never written";
  }
  for (const auto& [key, writes] : writes_) {
    const auto row = found.find(key);
    const uint64_t content = row == found.end() ? kAbsentContent : row->second;
    if (MayHold(writes, content, earliest, latest)) continue;
    return fmt::format("raw key {} {}, which is not its state at any time from {} to {}", Printable(key),
                       content
                           ? fmt::format("has value {} {} a TTL", content / 2, content % 2 == 1 ? "with" : "without")
                           : "is absent",
                       earliest.value(), latest.value());
  }
  return "";
}

}  // namespace orrery
