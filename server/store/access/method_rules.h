#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "api/rights.h"
#include "runtime/rpc/rpc_types.h"

/// Who may call what: the one table for native methods, gRPC methods and HTTP pages. Whatever has no row is refused.
/// Redis commands are checked by the rows that they touch (server/redis/data/access.h). Nothing here suspends.
namespace orrery {

/// Stores may call everything that has a row.
enum class Needs : uint8_t {
  kNothing,  ///< Not even credentials.
  kUser,     ///< Any user that exists.
  kGrants,   ///< A user with grants for the request's keys (request_keys.h).
  kAdmin,    ///< A cluster administrator.
  kStore,
};

struct MethodRule {
  Needs needs = Needs::kStore;
  /// With kGrants, for native methods: checks a serialized request.
  Status (*check_keys)(const Rights& rights, ByteView request) = nullptr;
  /// Set for administration, whose calls go to the audit log.
  bool is_audited = false;
  /// With `is_audited`, for native methods: the arguments of a serialized request, without secrets.
  std::string (*describe)(ByteView request) = nullptr;
  /// Its answer holds no data, only the outcome of a write. So it is sent even if the rights were revoked meanwhile.
  bool only_acknowledges = false;
};

// Each returns null for what has no row.
const MethodRule* RuleOfRpc(RpcMethod method);
/// `path`: "/package.Service/Method".
const MethodRule* RuleOfGrpc(std::string_view path);
/// `path`: of the status port, or of the placement driver's HTTP API.
const MethodRule* RuleOfPage(std::string_view path);

/// Those that need a store. A user's certificate does not permit them even where access control is off.
std::set<RpcMethod> MethodsBetweenStores();

}  // namespace orrery
