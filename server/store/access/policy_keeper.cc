#include "server/store/access/policy_keeper.h"

#include <optional>
#include <utility>

#include "api/cluster_api.h"
#include "client/pd_client.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/disk.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/process.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"
#include "server/store/message_file.h"

namespace orrery {
namespace {

constexpr TunableDuration kPolicyPollInterval("timeout.server.policy_interval", seconds(1), milliseconds(20));
/// While there is no copy, and users have to wait for one.
constexpr Duration kFirstPolicyPollInterval = milliseconds(100);
constexpr TunableDuration kPolicyFetchTimeout("timeout.server.policy_fetch", seconds(5), milliseconds(50));

/// Blocking. kNotFound, kCorruption, kVersionMismatch, kWrongTarget and the errors of Disk.
Result<accesspb::Snapshot> ReadAccessFile(Disk& disk, ClusterId cluster) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes bytes, ReadMessageFile(disk, kAccessFile));
  ORRERY_ASSIGN_OR_RETURN(accesspb::Snapshot snapshot, ParseClusterMessage<accesspb::Snapshot>(bytes));
  if (snapshot.cluster() != cluster.value()) return Status(StatusCode::kWrongTarget, "it belongs to another cluster");
  return snapshot;
}

/// Neither part ever shrinks.
std::pair<uint64_t, int> AgeOrderOf(const accesspb::Snapshot& snapshot) {
  return {snapshot.policy().revision(), snapshot.keyspaces_size()};
}

}  // namespace

void PolicyKeeper::Load() {
  Result<accesspb::Snapshot> snapshot = accesspb::Snapshot();
  runtime_.offload.Run(Lane::kBackground, [&] { snapshot = ReadAccessFile(runtime_.disk, cluster_); });
  if (snapshot.ok()) {
    if (snapshot->policy().revision() > 0) ORRERY_PROBE(runtime_.probes, "server.access.policy_loaded");
    users_ = std::make_unique<UserDirectory>(std::move(snapshot).value());
  } else if (snapshot.code() != StatusCode::kNotFound) {
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "access",
               "file {}: {}; users are refused until the placement driver sends the policy", kAccessFile,
               snapshot.status().ToString());
  }
}

Task PolicyKeeper::Follow(PdClient& pd) {
  return runtime_.domain.Spawn("access policy", [this, &pd] {
    while (true) {
      // The next round tries again.
      Refresh(pd, Deadline::After(runtime_.clock.Now(), kPolicyFetchTimeout.Get())).IgnoreError();
      runtime_.scheduler.SleepFor(users_ ? kPolicyPollInterval.Get() : kFirstPolicyPollInterval);
    }
  });
}

void PolicyKeeper::RegisterAt(RpcServer& server, PdClient& pd) {
  const auto sync = [this, &pd](const RpcContext& context, ByteView bytes) -> Result<Bytes> {
    ORRERY_ASSIGN_OR_RETURN(const auto request, ParseClusterMessage<accesspb::SyncRequest>(bytes));
    const auto has_it = [&] { return durable_ && users_->snapshot().policy().revision() >= request.revision(); };
    const Deadline deadline =
        context.deadline.Earlier(Deadline::After(runtime_.clock.Now(), kPolicyFetchTimeout.Get()));
    if (!has_it()) ORRERY_RETURN_IF_ERROR(Refresh(pd, deadline));
    if (!has_it()) return Status(StatusCode::kUnavailable, "the placement driver has not sent that revision");
    accesspb::SyncResponse response;
    response.set_enforces(enforces_);
    return response.SerializeAsString();
  };
  server.Register(AccessMethod::kSync, MethodName(AccessMethod::kSync), sync);
}

Status PolicyKeeper::Refresh(PdClient& pd, Deadline deadline) {
  accesspb::FetchRequest known;
  if (users_) {
    known.set_has_snapshot(true);
    known.set_revision(users_->snapshot().policy().revision());
    known.set_keyspaces(static_cast<uint32_t>(users_->snapshot().keyspaces_size()));
  }
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer, pd.Ask(AccessMethod::kRead, known.SerializeAsString(), deadline));
  ORRERY_ASSIGN_OR_RETURN(auto response, ParseClusterMessage<accesspb::FetchResponse>(answer));
  const MutexLock lock(writing_);
  const auto age = [this] { return users_ ? std::optional(AgeOrderOf(users_->snapshot())) : std::nullopt; };
  const auto age_before = age();
  // Answers may overtake each other.
  if (response.has_snapshot() && (!users_ || AgeOrderOf(response.snapshot()) > AgeOrderOf(users_->snapshot()))) {
    users_ = std::make_unique<UserDirectory>(std::move(*response.mutable_snapshot()));
    durable_ = false;
  }
  ORRERY_ASSERT(age() >= age_before);
  ORRERY_ASSERT(age() == age_before || !durable_);
  return durable_ || !users_ ? Status::Ok() : Persist();
}

Status PolicyKeeper::Persist() {
  const Bytes bytes = users_->snapshot().SerializeAsString();
  Status written;
  runtime_.offload.Run(Lane::kBackground, [&] { written = WriteMessageFile(runtime_.disk, kAccessFile, bytes); });
  durable_ = written.ok();
  if (!written.ok()) runtime_.process.Exit(written.Wrap("users and roles"));
  return written;
}

}  // namespace orrery
