#pragma once

#include <string>
#include <vector>

#include "api/keys/keys.h"
#include "server/offline/recovery/survey.h"

/// Short ways to write the parts of a survey, for tests.
namespace orrery::recovery {

using Stores = std::vector<uint64_t>;

inline StoreLife LifeOf(uint64_t store) {
  return {StoreId(store), Incarnation(store + 100)};
}

inline Bytes Border(const std::string& key) {
  return key.empty() ? Bytes() : RowKey(KeyMode::kRaw, Keyspace(), key);
}

/// Peer N lives on store N.
inline Configuration Voters(uint64_t since, const Stores& stores) {
  Configuration configuration{.since = LogIndex(since)};
  for (const uint64_t store : stores) configuration.members.push_back({.peer = PeerId(store), .life = LifeOf(store)});
  return configuration;
}

inline Region RegionOn(uint64_t id, uint64_t version, const std::string& begin, const std::string& end,
                       const Stores& stores) {
  Region region{.id = RegionId(id), .epoch = {version, 1}, .begin = Border(begin), .end = Border(end)};
  for (const uint64_t store : stores) region.members.push_back({.peer = PeerId(store), .life = LifeOf(store)});
  return region;
}

}  // namespace orrery::recovery
