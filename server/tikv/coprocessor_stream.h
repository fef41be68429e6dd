#pragma once

#include <memory>

#include "api/protocol/grpc/grpc_methods.h"
#include "server/tikv/store_commands.h"

namespace orrery {

/// Answers one call of tikvpb.Tikv/CoprocessorStream: a message for each page, with a tipb.StreamResponse and the keys
/// that it covers. A page is computed once the one before has been sent, so a slow client costs one page and holds no
/// snapshot. A lock or an error is the last message; the pages before it stay true. `commands` outlives it.
std::unique_ptr<GrpcHandler> MakeCoprocessorStream(const StoreCommands& commands);

}  // namespace orrery
