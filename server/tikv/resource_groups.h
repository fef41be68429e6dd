#pragma once

#include "api/protocol/grpc/grpc_methods.h"

namespace orrery {

/// Serves what a client with resource control needs: one resource group, `default`, which has no quota, and a watch of
/// its settings, which never change. Requests for other groups or for quotas are refused. Nothing here suspends.
void AddResourceGroupMethods(GrpcMethods& methods);

}  // namespace orrery
