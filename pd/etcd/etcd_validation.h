#pragma once

#include "api/proto/etcdcallpb.pb.h"
#include "runtime/base/status.h"

namespace orrery {

/// Refuses, with kInvalidArgument or kTooLarge and in etcd's words, what is wrong whatever the state. Suspends like
/// YieldAfterWork.
Status ValidateEtcdCall(const etcdcallpb::Call& call);

/// False if the call may be repeated. Does not suspend.
bool IsEtcdWrite(const etcdcallpb::Call& call);

}  // namespace orrery
