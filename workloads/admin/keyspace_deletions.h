#pragma once

#include "client/keyspace_client.h"
#include "runtime/fiber/retry.h"

namespace orrery {

/// Waits until the cluster has finished every recorded deletion of a keyspace. Fails with kTimeout, naming one that is
/// left, or with PdClient's errors. Suspends.
inline Status AwaitKeyspaceDeletions(Runtime& runtime, PdClient& pd, Deadline deadline) {
  return Retry(runtime, Backoff::Every(milliseconds(200)), deadline, [&]() -> NextTry {
    ORRERY_ASSIGN_OR_RETURN(const KeyspaceDeletions unfinished, ListKeyspaceDeletions(pd, deadline));
    if (unfinished.deletions.empty()) return Status::Ok();
    return NextTry::Later({StatusCode::kTimeout,
                           "the deletion of keyspace " + unfinished.deletions.front().keyspace.name + " does not end"});
  });
}

}  // namespace orrery
