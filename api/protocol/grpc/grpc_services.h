#pragma once

#include "api/protocol/grpc/grpc_methods.h"

/// What every gRPC server offers besides its own methods.
namespace orrery {

/// grpc.health.v1: for load balancers, and for clients that choose among servers. `stopping` is read at each question
/// and, like `methods`, outlives the calls.
void AddHealth(GrpcMethods& methods, const bool& stopping);

/// grpc.reflection.v1 and v1alpha: tools like grpcurl learn from it which services there are, and how messages look.
/// Knows what `methods` hold when it is asked.
void AddReflection(GrpcMethods& methods);

}  // namespace orrery
