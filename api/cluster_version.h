#pragma once

#include <cstdint>

/// A cluster's version says which formats its processes may store and send (docs/operate/upgrades.md). It only rises,
/// and only once every process supports the new one. Gate what is proposed or sent on it, never what is applied:
/// replicas with equal logs must stay equal.
namespace orrery {

/// Release 00001bd, and every cluster that was never finalized.
inline constexpr uint32_t kFirstClusterVersion = 1;
/// The highest that this program supports. Version 2 adds the placement driver's records ClusterVersion and PdPolicy,
/// and region merges. Version 3 adds Redis strings in pages, sparse lists, indexes of ranks, the keys of etcd's
/// API, and raw column families. Version 4 adds the records Timeline and KeyspaceLife, the regions' marks of
/// deleted keyspaces, and reports of several regions in one request.
inline constexpr uint32_t kClusterVersion = 4;

}  // namespace orrery
