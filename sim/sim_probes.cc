#include "sim/sim_probes.h"

namespace orrery::sim {

std::map<std::string, uint64_t> ProbeCounts::All() const {
  std::map<std::string, uint64_t> all;
  // Sorted by the map: order does not matter.
  for (const auto& [name, sighting] : counts_) all.emplace(name, sighting.count);
  return all;
}

void ProbeCounts::AddRare(std::string_view name, NodeId where) {
  if (!where.valid() || IsClientNode(where)) return;
  for (const std::string_view outside_of_stores : {"faults.", "workload.", "client.", "mutant."}) {
    if (name.starts_with(outside_of_stores)) return;
  }
  rare_ = {.count = rare_.count + 1, .where = where};
}

ProbeSighting ProbeCounts::Last(std::string_view name) const {
  if (name == kAnyRareProbe) return rare_;
  const auto found = counts_.find(name);
  return found == counts_.end() ? ProbeSighting() : found->second;
}

bool SimProbes::Buggify(const char* site, double probability) {
  const auto [place, is_new] = sites_.try_emplace(site);
  Site& state = place->second;
  if (is_new) {
    state.active = choices_.BuggifyActive(site);
    state.hash = HashCombine(actor_hash_, Hash64(site));
  }
  if (!state.active) return false;
  ++state.visits;
  if (!Choices::Falls(choices_.Word(ChoiceStream::kBuggify, state.hash, state.visits), probability)) return false;
  if (ended_.contains(kEverySite) || ended_.contains(std::string_view(site))) return false;
  bends_.Add(site, node_);
  return true;
}

}  // namespace orrery::sim
