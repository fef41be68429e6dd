#pragma once

#include "runtime/base/bytes.h"
#include "workloads/requests/modelled_methods.h"

namespace orrery {

/// Whether access control must let a request pass whose user may administer the keys that begin with `granted` in
/// the default keyspace, and nothing else. Requires: `granted` ends with a slash. Does not suspend.
bool IsWithinGrant(const Bytes& granted, const ModelledMethod& method, const google::protobuf::Message& request);

/// Whether the method takes any key from a user who has some grant, because readers must get past the locks of others.
bool ResolvesForeignLocks(StoreMethod method);

}  // namespace orrery
