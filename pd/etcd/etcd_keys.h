#pragma once

#include "api/proto/etcdcallpb.pb.h"
#include "pd/etcd/etcd_draft.h"

namespace orrery {

/// Executes a call that has a range, a put, a deletion or a transaction, as one request of `draft`. After an error the
/// draft is as before, and `reply` is partly filled. Requires: ValidateEtcdCall has accepted it. Suspends like
/// YieldAfterWork.
Status ExecuteOnEtcdKeys(const etcdcallpb::Call& call, EtcdDraft& draft, etcdcallpb::Reply& reply);

void ToProto(const EtcdHistory::Entry& entry, etcdserverpb::KeyValue& out, bool with_value = true);

}  // namespace orrery
