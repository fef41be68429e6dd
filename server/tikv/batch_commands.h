#pragma once

#include <memory>

#include "api/protocol/grpc/grpc_methods.h"
#include "server/tikv/store_commands.h"

namespace orrery {

/// tikvpb.Tikv/BatchCommands: one stream with many requests under way. Answers go out in the order in which they are
/// ready, and those that are ready at one moment in one message. `commands` outlive the handler.
std::unique_ptr<GrpcHandler> MakeBatchCommands(const StoreCommands& commands);

}  // namespace orrery
