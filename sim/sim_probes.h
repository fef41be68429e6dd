#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "runtime/base/ids.h"
#include "runtime/base/probe.h"
#include "sim/choices.h"

namespace orrery::sim {

/// How often a probe was hit, and in which machine last.
struct ProbeSighting {
  uint64_t count = 0;
  NodeId where;
};

/// Stands for the first few hits of every probe in a store's code, where the name of a probe is asked for.
constexpr std::string_view kAnyRareProbe = "*";

/// Counts of one run, over all nodes.
class ProbeCounts {
 public:
  void Add(std::string_view name, NodeId where) {
    ProbeSighting& sighting = counts_[name];
    ++sighting.count;
    sighting.where = where;
    if (sighting.count <= kRareHits) AddRare(name, where);
  }
  /// By name.
  std::map<std::string, uint64_t> All() const;
  uint64_t Count(std::string_view name) const { return Last(name).count; }
  ProbeSighting Last(std::string_view name) const;

 private:
  static constexpr uint64_t kRareHits = 2;

  void AddRare(std::string_view name, NodeId where);

  ProbeSighting rare_;
  // Keys are literals: they outlive everything. Never iterated unsorted.
  std::unordered_map<std::string_view, ProbeSighting> counts_;
};

/// Stands for all Buggify sites among those that have ended.
constexpr std::string_view kEverySite = "*";

using SiteNames = std::set<std::string, std::less<>>;

/// What one actor sees as its Probes. Hits are counted per run; Buggify is a function of
/// (seed, site) for whether the site is active, then of (site, actor, how often this actor came here).
class SimProbes final : public Probes {
 public:
  /// `node`: the actor's machine; an invalid id for what belongs to none. A site stays inactive once it is in `ended`.
  SimProbes(const Choices& choices, NodeId node, uint64_t actor_hash, ProbeCounts& hits, ProbeCounts& bends,
            const SiteNames& ended)
      : choices_(choices), node_(node), actor_hash_(actor_hash), hits_(hits), bends_(bends), ended_(ended) {}

  void Hit(const char* name) override { hits_.Add(name, node_); }
  bool Buggify(const char* site, double probability) override;

 private:
  struct Site {
    bool active = false;
    uint64_t hash = 0;
    uint64_t visits = 0;
  };

  const Choices& choices_;
  const NodeId node_;
  uint64_t actor_hash_;
  ProbeCounts& hits_;
  ProbeCounts& bends_;
  const SiteNames& ended_;
  std::unordered_map<std::string_view, Site> sites_;
};

/// All names of ORRERY_PROBE and Buggify that stand in the sources, sorted; collected by the build.
const std::vector<std::string_view>& AllProbeNames();
const std::vector<std::string_view>& AllBuggifySites();

}  // namespace orrery::sim
