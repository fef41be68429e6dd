#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/access/rights.h"
#include "api/methods.h"
#include "runtime/rpc/rpc_types.h"

/// The access rules of RPC methods, gRPC methods and HTTP pages. Native methods take the required rights from
/// api/methods.h, and get their key checks and audit records here. Anything without a rule is refused.
/// Redis commands are checked by the rows that they touch (server/redis/data/access.h). Nothing here suspends.
namespace orrery {

/// Who may call one method or page, and how its calls are audited.
struct MethodRule {
  Needs needs = Needs::kStore;
  /// For a native method that needs kGrants, checks the keys of a serialized request against `rights`. Otherwise null.
  Status (*check_keys)(const Rights& rights, ByteView request) = nullptr;
  /// True for administrative methods, whose calls go to the audit log.
  bool is_audited = false;
  /// For an audited native method, formats the arguments of a serialized request without secrets. Otherwise null.
  std::string (*describe)(ByteView request) = nullptr;
  /// True if the response holds only the outcome of a write, so that it is sent even if rights were revoked meanwhile.
  bool only_acknowledges = false;
};

// Returns the rule of a native RPC method, or null if it has none.
const MethodRule* RuleOfRpc(RpcMethod method);
/// Returns the rule of the gRPC method "/package.Service/Method", or null if it has none.
const MethodRule* RuleOfGrpc(std::string_view path);
/// Returns the rule of an HTTP path of the status port or of PD's API, or null if it has none.
const MethodRule* RuleOfPage(std::string_view path);

}  // namespace orrery
