#pragma once

#include "api/protocol/grpc/grpc_methods.h"
#include "server/tikv/store_commands.h"

namespace orrery {

/// Adds tikvpb.Tikv. `commands` outlive `methods`.
void AddStoreMethods(const StoreCommands& commands, GrpcMethods& methods);

}  // namespace orrery
