#pragma once

#include "api/protocol/grpc/grpc_methods.h"

namespace orrery {

class AccessControl;

/// Has `access` check every message of every method in `methods`, in both directions, so that a revocation also ends
/// open streams. A refused call ends with UNAUTHENTICATED, PERMISSION_DENIED or UNAVAILABLE. `access` outlives
/// `methods`. Asserts that every method is declared in api/proto. Call it on the main stack.
void GuardMethods(AccessControl& access, GrpcMethods& methods);

}  // namespace orrery
