#pragma once

#include "api/protocol/grpc/grpc_methods.h"
#include "server/tikv/store_commands.h"

namespace orrery {

/// Adds tinykvpb.TinyKv: the same services as AddStoreMethods, as TinySQL speaks of them. `commands` outlive `methods`.
void AddTinyKvMethods(const StoreCommands& commands, GrpcMethods& methods);

}  // namespace orrery
