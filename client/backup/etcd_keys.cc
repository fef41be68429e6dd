#include "client/backup/etcd_keys.h"

#include "api/methods.h"
#include "api/proto/etcdcallpb.pb.h"
#include "client/pd_client.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"

namespace orrery::backup {
namespace {

constexpr int kEtcdPutsPerRequest = 128;
constexpr size_t kEtcdBytesPerRequest = size_t{256} << 10;
/// After so long, a write is sent anew: its term may have ended.
constexpr TunableDuration kEtcdWriteTimeout("timeout.backup.etcd_write", seconds(3), milliseconds(2));

Result<etcdcallpb::Reply> CallEtcd(Cluster& cluster, const etcdcallpb::Call& call, Deadline deadline) {
  // Only writes have a number, and the leader refuses one that it has seen.
  const MethodEffect effect = call.number() == 0 ? MethodEffect::kRead : MethodEffect::kRepeatMayFail;
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                          cluster.pd()->Ask({ClusterMethod::kEtcd, call.SerializeAsString(), effect}, deadline));
  etcdcallpb::Reply reply;
  if (!reply.ParseFromString(answer))
    return Status(StatusCode::kCorruption, "the placement driver's answer is malformed");
  if (reply.code() == 0) return reply;
  const bool is_full = reply.code() == static_cast<uint32_t>(StatusCode::kNoSpace);
  return Status(is_full ? StatusCode::kNoSpace : StatusCode::kInvalidArgument, reply.refusal());
}

/// Repeats `call` under new numbers until it is acknowledged.
Status WriteEtcd(Cluster& cluster, etcdcallpb::Call& call) {
  const Deadline deadline = cluster.Soon();
  Clock& clock = cluster.runtime().clock;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const etcdcallpb::Reply leader, CallEtcd(cluster, etcdcallpb::Call(), deadline));
    call.set_term(leader.term());
    call.set_number(call.number() + 1);
    Status status =
        CallEtcd(cluster, call, deadline.Earlier(Deadline::After(clock.Now(), kEtcdWriteTimeout.Get()))).status();
    const bool is_open = status.code() == StatusCode::kTimeout || status.code() == StatusCode::kUnknownOutcome;
    if (!is_open || deadline.PassedAt(clock.Now())) return status;
  }
}

}  // namespace

Result<std::map<Bytes, Bytes>> ExportEtcdKeys(Cluster& cluster) {
  std::map<Bytes, Bytes> keys;
  if (cluster.pd() == nullptr) return keys;
  etcdcallpb::Call call;
  call.mutable_range()->set_key(Bytes(1, '\0'));
  call.mutable_range()->set_range_end(Bytes(1, '\0'));
  Result<etcdcallpb::Reply> reply = CallEtcd(cluster, call, cluster.Soon());
  // While an earlier release is a member, no key can have been written.
  if (reply.code() == StatusCode::kVersionMismatch) return keys;
  ORRERY_RETURN_IF_ERROR(reply.status());
  for (etcdserverpb::KeyValue& pair : *reply->mutable_range()->mutable_kvs()) {
    if (pair.lease() == 0) keys.emplace_hint(keys.end(), pair.key(), std::move(*pair.mutable_value()));
  }
  return keys;
}

Status SkipEtcdRevisions(Cluster& cluster) {
  if (cluster.pd() == nullptr) return Status::Ok();
  const Status skipped = cluster.pd()->Ask(PdAdminMethod::kSkipRevisions, Bytes(), cluster.Soon()).status();
  return skipped.code() == StatusCode::kVersionMismatch ? Status::Ok() : skipped;
}

Status ImportEtcdKeys(Cluster& cluster, const std::map<Bytes, Bytes>& keys) {
  etcdcallpb::Call call;
  call.set_sender(cluster.NewId());
  for (auto next = keys.begin(); next != keys.end();) {
    etcdserverpb::TxnRequest puts;
    for (size_t bytes = 0; next != keys.end() && puts.success_size() < kEtcdPutsPerRequest; ++next) {
      bytes += next->first.size() + next->second.size();
      if (bytes > kEtcdBytesPerRequest && puts.success_size() > 0) break;
      etcdserverpb::PutRequest& put = *puts.add_success()->mutable_request_put();
      put.set_key(next->first);
      put.set_value(next->second);
    }
    // The largest value fits into a request only without a transaction around it.
    if (puts.success_size() == 1) {
      *call.mutable_put() = puts.success(0).request_put();
    } else {
      *call.mutable_txn() = std::move(puts);
    }
    if (const Status written = WriteEtcd(cluster, call); !written.ok()) return written.Wrap("restoring etcd's keys");
  }
  return Status::Ok();
}

}  // namespace orrery::backup
