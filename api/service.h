#pragma once

#include <cstddef>
#include <cstdint>

#include "api/methods.h"
#include "runtime/base/callback.h"
#include "runtime/base/time.h"

/// How the services of a store are called, whichever protocol a request came by. A service is a class with a function
/// for each method:
///
///   void RawGet(const CallContext& call, const kvrpcpb::RawGetRequest& request, Reply<kvrpcpb::RawGetResponse> reply);
///
/// It runs on the store's loop and suspends only in YieldAfterWork, which takes effect for large requests; what takes
/// longer goes on in a fiber of the service's own. Errors stand in the response: of routing in `region_error`, others
/// in the field that the message has for them.
namespace orrery {

struct PeerIdentity;

struct CallContext {
  /// In this node's clock: afterwards nobody waits for the answer. Deadline::Never() if the caller named none.
  Deadline deadline;
  /// Whose certificate the request came with; may be null. Valid until the service's function returns.
  const PeerIdentity* caller = nullptr;
  /// The protocol cannot carry a larger response.
  size_t answer_bytes_max = SIZE_MAX;
};

/// Called once with the answer, from within the call or later. Dropping it uncalled tells the caller that the outcome
/// is unknown.
template <class Response>
using Reply = Callback<void(Response)>;

}  // namespace orrery
