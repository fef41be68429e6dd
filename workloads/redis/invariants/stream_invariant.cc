#include "workloads/redis/invariants/stream_invariant.h"

#include <algorithm>

namespace orrery {

void StreamInvariant::Report(Id id, const std::string& problem) {
  if (violation_.empty()) violation_ = "entry " + ToText(id) + " " + problem;
}

void StreamInvariant::Learn(const Entry& entry) {
  if (!sent_.contains(entry.value)) Report(entry.id, "was never added");
  if (entry.id <= read_until_ && !entries_.contains(entry.id)) Report(entry.id, "was missing from an earlier read");
  if (entries_.emplace(entry.id, entry.value).first->second != entry.value) Report(entry.id, "has two values");
  const Id first = ids_.emplace(entry.value, entry.id).first->second;
  if (first != entry.id) Report(entry.id, "repeats " + ToText(first));
}

void StreamInvariant::OnRefused(const Bytes& value) {
  if (const auto found = ids_.find(value); found != ids_.end()) Report(found->second, "was never added");
  sent_.erase(value);
}

void StreamInvariant::OnAdded(const Entry& entry, Id newest_before) {
  if (entry.id <= newest_before) Report(entry.id, "was added after " + ToText(newest_before));
  Learn(entry);
}

void StreamInvariant::OnRead(Id after, const std::vector<Entry>& entries, Id newest_before) {
  Id last = after;
  std::set<Id> returned;
  for (const Entry& entry : entries) {
    if (entry.id <= last) Report(entry.id, "was returned after " + ToText(last));
    last = entry.id;
    returned.insert(entry.id);
    Learn(entry);
  }
  if (after <= read_until_) read_until_ = std::max(read_until_, last);
  const Id end = std::max(last, newest_before);
  for (auto known = entries_.upper_bound(after); known != entries_.end() && known->first <= end; ++known) {
    if (!returned.contains(known->first))
      Report(known->first, "is missing from a read of the entries after " + ToText(after));
  }
}

}  // namespace orrery
