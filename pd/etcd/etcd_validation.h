#pragma once

#include "api/proto/etcdcallpb.pb.h"
#include "runtime/base/status.h"

namespace orrery {

/// Makes the checks of a call that do not depend on the state. Fails with kInvalidArgument or kTooLarge, and etcd's own
/// message. Suspends like YieldAfterWork.
Status ValidateEtcdCall(const etcdcallpb::Call& call);

/// Whether the call may change keys, leases or the history, so that it is not safe to repeat. Does not suspend.
bool IsEtcdWrite(const etcdcallpb::Call& call);

}  // namespace orrery
