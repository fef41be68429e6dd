#pragma once

#include <cstdint>
#include <string>

#include "api/proto/accesspb.pb.h"
#include "runtime/base/bytes.h"

/// The users of the access workload and what they may do. Tenants are numbered from 1. Nothing here suspends.
namespace orrery {

/// The key prefixes on which a tenant has different rights. They apply to raw, transactional and Redis keys, and to
/// channels.
enum class TenantArea : uint8_t {
  kOwn,       ///< Read and write.
  kNeighbor,  ///< Another tenant's own: nothing.
  kShared,    ///< Read.
  kDrop,      ///< Write.
  kSecret,    ///< Nothing.
  kLeased,    ///< Read and write, while the tenant has its LeaseRole.
};

/// All areas lie in [kTenantKeysBegin, kTenantKeysEnd).
inline constexpr char kTenantKeysBegin[] = "access/";
inline constexpr char kTenantKeysEnd[] = "access0";

/// Tenants may read and write all of it, which gives them nothing in the default keyspace.
inline constexpr char kTenantsOtherKeyspace[] = "access-other";

/// Where each store serves its status pages, behind its host name.
inline constexpr char kSimulatedStatusPort[] = ":7702";

Bytes TenantPrefix(TenantArea area, uint32_t tenant);
/// A tenant has the AreaGrants below this prefix, and sends generated requests there.
Bytes TenantEpisodePrefix(uint32_t tenant);
/// Of an area other than kLeased.
bool TenantMayRead(TenantArea area);
bool TenantMayWrite(TenantArea area);

std::string TenantUser(uint32_t tenant);
std::string TenantPassword(uint32_t tenant);
std::string LeaseRole(uint32_t tenant);

/// Stands in for PBKDF2 in the simulator. It protects nothing.
Bytes SimulatedPasswordKey(ByteView password, ByteView salt, uint32_t iterations);
/// Creates so many tenants, each with its lease and its users for drawn Redis commands. The last user is a tenant.
accesspb::Change CreateTenants(uint32_t tenants);

}  // namespace orrery
