#include "sim/net/name_table.h"

#include <algorithm>

namespace orrery::sim {

Result<std::vector<NodeId>> NameRecord::AnswerFor(NodeId asker) const {
  if (fails) return Status(StatusCode::kUnavailable, "the name server fails");
  if (machines.empty() || (known_only_to.valid() && known_only_to != asker)) {
    return Status(StatusCode::kNotFound, "the name is unknown");
  }
  std::vector<NodeId> answer = machines;
  std::stable_partition(answer.begin(), answer.end(), [asker](NodeId machine) { return machine == asker; });
  return answer;
}

const NameRecord* NameTable::Find(std::string_view address) const {
  const auto found = records_.find(address.substr(0, address.rfind(':')));
  return found == records_.end() ? nullptr : &found->second;
}

Result<Duration> NameTable::TimeToFind(NodeId from, NodeId to, const std::vector<std::string>& addresses) const {
  for (const std::string& address : addresses) {
    const NameRecord* const record = Find(address);
    if (record == nullptr) return Duration::zero();
    // A connection ends at the first machine that accepts it.
    const Result<std::vector<NodeId>> answer = record->AnswerFor(from);
    if (answer.ok() && answer->front() == to) return record->delay;
  }
  return Status(StatusCode::kUnavailable, "no address leads to that machine");
}

}  // namespace orrery::sim
