#pragma once

#include "api/protocol/grpc/grpc_methods.h"

namespace orrery {

class AccessControl;

/// Has `access` check every message of every method in `methods`, so that a revocation also ends open streams. A
/// refused call ends with UNAUTHENTICATED, PERMISSION_DENIED or UNAVAILABLE. `access` outlives `methods`.
void GuardMethods(AccessControl& access, GrpcMethods& methods);

}  // namespace orrery
