#include "faults/shrink/settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "faults/shrink/capsule_edit.h"

namespace orrery::faults {
namespace {

/// Calls `visit` with each setting that is no knob and differs from its default. It resets those for which that returns
/// false.
template <class Visit>
void VisitUnusual(CapsuleCluster& cluster, Visit visit) {
  const CapsuleCluster usual;
  const auto one = [&](std::string_view name, auto& value, const auto& usual_value, const auto& shown) {
    if (value != usual_value && !visit(fmt::format("{}={}", name, shown))) value = usual_value;
  };
  const auto plain = [&](std::string_view name, auto field) {
    one(name, cluster.*field, usual.*field, cluster.*field);
  };
  plain("options_seed", &CapsuleCluster::options_seed);
  plain("slice_units", &CapsuleCluster::slice_units);
  plain("encrypted", &CapsuleCluster::encrypted);
  plain("finalized", &CapsuleCluster::finalized);
  plain("founded_by_joining", &CapsuleCluster::founded_by_joining);
  plain("first_version", &CapsuleCluster::first_version);
  plain("lying_fsync", &CapsuleCluster::lying_fsync);
  plain("clients_together", &CapsuleCluster::clients_together);
  plain("tikv_clients", &CapsuleCluster::tikv_clients);
  one("slow_founder", cluster.slow_founder, usual.slow_founder, cluster.slow_founder.value());
  one("replicas", cluster.driver.replicas, usual.driver.replicas, cluster.driver.replicas);
  one("zones", cluster.driver.zones, usual.driver.zones, fmt::to_string(fmt::join(cluster.driver.zones, ",")));
  const auto span = [&](std::string_view name, Duration PlacementShape::*field) {
    one(name, cluster.driver.*field, usual.driver.*field, std::chrono::duration<double>(cluster.driver.*field).count());
  };
  span("versions_kept_seconds", &PlacementShape::versions_kept);
  span("silent_after_seconds", &PlacementShape::silent_after);
  span("down_after_seconds", &PlacementShape::down_after);
}

void AddList(std::vector<std::string>& lines, std::string_view title, const std::vector<std::string>& names) {
  constexpr size_t kColumnsMax = 104;
  if (names.empty()) return;
  lines.emplace_back(title);
  const size_t first = lines.size();
  for (size_t i = 0; i < names.size(); ++i) {
    if (lines.back().size() + names[i].size() >= kColumnsMax) {
      if (lines.size() > first) return void(lines.back() += fmt::format(" and {} more", names.size() - i));
      lines.emplace_back(" ");
    }
    lines.back() += " " + names[i];
  }
}

}  // namespace

std::vector<std::string> UnusualSettings(const Capsule& capsule) {
  std::vector<std::string> settings;
  CapsuleCluster cluster = capsule.cluster;
  VisitUnusual(cluster, [&](std::string setting) {
    settings.push_back(std::move(setting));
    return true;
  });
  for (const std::string& name : ChangedKnobs(capsule))
    settings.push_back(fmt::format("{}={}", name, cluster.knobs.at(name)));
  return settings;
}

Capsule WithSettings(const Capsule& capsule, const Kept& kept) {
  size_t position = 0;
  const auto keeps_next = [&](const std::string& /*setting*/) { return std::ranges::count(kept, position++) > 0; };
  Capsule plainer = capsule;
  VisitUnusual(plainer.cluster, keeps_next);
  std::vector<std::string> knobs;
  for (const std::string& name : ChangedKnobs(capsule)) {
    if (keeps_next(name)) knobs.push_back(name);
  }
  return WithKnobs(plainer, knobs);
}

std::vector<std::string> SettingsLines(const Capsule& capsule) {
  std::vector<std::string> lines;
  AddList(lines, "unusual settings:", UnusualSettings(capsule));
  AddList(lines, "buggify sites:", PinnedSites(capsule));
  return lines;
}

}  // namespace orrery::faults
