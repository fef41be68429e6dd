#include "workloads/requests/granted_areas.h"

#include <fmt/core.h>

#include "workloads/requests/grant_model.h"

namespace orrery {
namespace {

struct GrantedArea {
  const char* name;
  accesspb::Mode mode;
  accesspb::Permission first;
  accesspb::Permission second = accesspb::NO_PERMISSION;
};

constexpr GrantedArea kGrantedAreas[] = {
    {"admin", accesspb::ALL_MODES, accesspb::ADMIN}, {"both", accesspb::ALL_MODES, accesspb::READ, accesspb::WRITE},
    {"read", accesspb::ALL_MODES, accesspb::READ},   {"write", accesspb::ALL_MODES, accesspb::WRITE},
    {"raw", accesspb::RAW, accesspb::ADMIN},         {"txn", accesspb::TXN, accesspb::ADMIN}};

}  // namespace

std::vector<accesspb::Grant> AreaGrants(const Bytes& root) {
  std::vector<accesspb::Grant> grants;
  for (const GrantedArea& area : kGrantedAreas) {
    for (const accesspb::Permission permission : {area.first, area.second}) {
      if (permission == accesspb::NO_PERMISSION) continue;
      grants.push_back(PrefixGrant(permission, area.mode, root + area.name + "/b"));
    }
    grants.push_back(PrefixGrant(accesspb::READ, accesspb::ALL_MODES, root + area.name + "/c"));
  }
  return grants;
}

EpisodePlan DrawGrantedEpisode(const Bytes& root, uint64_t number, Random& random) {
  const Bytes stem = root + DrawOneOf(random, kGrantedAreas).name + "/";
  // Numbers have a fixed width, so the keys behind an episode are still empty.
  EpisodePlan plan{.area = {.mode = random.Chance(0.4) ? KeyMode::kRaw : KeyMode::kTransactional,
                            .v2 = random.Chance(0.5),
                            .prefix = fmt::format("{}b{:020}/", stem, number)},
                   .grants = AreaGrants(root),
                   .borders = {stem, stem + "a\xff", stem + "c", stem + "c\xff", stem + "d", stem + "d" + '\0'}};
  if (plan.area.v2 && random.Chance(0.1)) {
    plan.area.keyspace.id = kKeyspaceMax - 1;
    plan.grants->clear();
  }
  return plan;
}

}  // namespace orrery
