#pragma once

#include <cstdint>

#include "runtime/base/assert.h"

/// A cluster's version says which formats its processes may store and send (docs/operate/upgrades.md). It only rises,
/// and only once every process supports the new one. Gate what is proposed or sent on it, never what is applied:
/// replicas with equal logs must stay equal.
namespace orrery {

/// The cluster version of release 0.1.0, and of every cluster that was never finalized.
inline constexpr uint32_t kFirstClusterVersion = 1;
/// The highest version that this program supports.
inline constexpr uint32_t kClusterVersion = 5;

/// A behaviour that needs a minimum cluster version. The enumerators' numbers are never stored or sent.
enum class Feature : uint8_t {
  kUsers,               ///< The placement driver stores users and roles.
  kMerges,              ///< Regions can be merged.
  kPdPolicy,            ///< The placement driver stores the settings for merges and load.
  kFences,              ///< Regions can be fenced, which restores need.
  kLoggedRefusals,      ///< A raw write that is refused for lack of space is recorded as refused in the Raft log.
  kEtcd,                ///< The placement driver stores the keys and leases of etcd's API.
  kFeeds,               ///< Range deletions leave the marks that change feeds need.
  kRawFamilies,         ///< Raw keys have the column families `lock` and `write`.
  kRedisLayouts,        ///< Redis keys may have paged strings, sparse lists, indexes of ranks and expiring fields.
  kHistories,           ///< PD records its leadership ids and keyspace lifetimes, and deleted keyspaces refuse writes.
  kRegionBatches,       ///< A store reports several regions in one request.
  kRedisReplyParts,     ///< The reply to a forwarded Redis command may be sent in parts.
  kUnloggedSafePoints,  ///< Every leader learns the safe point before it accepts a lock, so regions need not log it.
  kClusterSettings,     ///< PD stores the cluster's settings and the requirements that each store must meet.
  kStoreOrigins,        ///< PD records how each store got its id.
  kOwnedKeyspaces,      ///< PD records and finishes deletions of keyspaces, and draws their numbers at random.
  kFills,               ///< A restore streams rows to all replicas, which import them as table files.
};

/// Returns the first cluster version that has `feature`. A released feature never changes its version.
constexpr uint32_t FirstVersionWith(Feature feature) {
  switch (feature) {
    case Feature::kUsers:
    case Feature::kMerges:
    case Feature::kPdPolicy:
    case Feature::kFences:
    case Feature::kLoggedRefusals: return 2;
    case Feature::kEtcd:
    case Feature::kFeeds:
    case Feature::kRawFamilies:
    case Feature::kRedisLayouts: return 3;
    case Feature::kHistories:
    case Feature::kRegionBatches:
    case Feature::kRedisReplyParts:
    case Feature::kUnloggedSafePoints: return 4;
    case Feature::kClusterSettings:
    case Feature::kStoreOrigins:
    case Feature::kFills:
    case Feature::kOwnedKeyspaces: return 5;
  }
  ORRERY_UNREACHABLE("a feature has no cluster version");
}

/// Returns whether the cluster version `version` has `feature`.
constexpr bool Has(uint32_t version, Feature feature) {
  return version >= FirstVersionWith(feature);
}

}  // namespace orrery
