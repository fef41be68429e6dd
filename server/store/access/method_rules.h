#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/access/rights.h"
#include "api/methods.h"
#include "runtime/rpc/rpc_types.h"

/// Who may call what. Native methods take that from api/methods.h, and get their key checks and audit records here.
/// gRPC methods and HTTP pages have their rows here. Whatever has no row is refused.
/// Redis commands are checked by the rows that they touch (server/redis/data/access.h). Nothing here suspends.
namespace orrery {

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

}  // namespace orrery
