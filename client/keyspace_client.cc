#include "client/keyspace_client.h"

#include <algorithm>
#include <utility>

#include "api/fence.h"
#include "api/keys/raw_family.h"
#include "api/proto/backuppb.pb.h"
#include "client/history_witness.h"
#include "client/kv_client.h"
#include "client/pd_client.h"
#include "client/txn/region_caller.h"
#include "runtime/base/status_wire.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kDeletionPoll = milliseconds(50);

/// Brings all regions of the keyspace into `phase`. Afterwards none serves its reads or takes new data.
Status FenceKeyspace(RegionCaller& regions, FencePhase phase, FunctionRef<Deadline()> next_deadline) {
  const Fence fence = DeletionFence(regions.keyspace(), phase);
  backuppb::FenceRequest request;
  Encoder encoder(*request.mutable_change());
  EncodeFence(fence, encoder);
  for (KeySpan rest : fence.ranges) {
    while (!rest.empty()) {
      const Deadline deadline = next_deadline();
      backuppb::FenceResponse response;
      Bytes end;
      const auto ask = [&](const RegionCaller::Route& route) {
        end = route->region.end;
        return regions.Ask(route, StoreMethod::kFence, request, response, deadline);
      };
      ORRERY_RETURN_IF_ERROR(regions.AtPlace({.row_key = rest.begin}, deadline, ask));
      if (response.failure().code() != 0) return {StatusCode::kUnavailable, response.failure().message()};
      rest.begin = end.empty() ? rest.end : end;
    }
  }
  return Status::Ok();
}

Status EraseRawKeys(KvClient& kv, bool has_families, FunctionRef<Deadline()> next_deadline) {
  ORRERY_RETURN_IF_ERROR(kv.DeleteRangeInSteps("", std::nullopt, next_deadline));
  for (const RawFamily family : {RawFamily::kLock, RawFamily::kWrite}) {
    Status erased = kv.DeleteRangeInSteps("", std::nullopt, next_deadline, RawFamilyName(family));
    // Stores refuse these families without Feature::kRawFamilies, so they hold nothing then.
    if (has_families || erased.code() != StatusCode::kInvalidArgument) ORRERY_RETURN_IF_ERROR(erased);
  }
  return Status::Ok();
}

/// With all versions and locks, region by region.
Status EraseTransactionalKeys(RegionCaller& regions, FunctionRef<Deadline()> next_deadline) {
  for (std::optional<Bytes> next = Bytes(); next;) {
    const Deadline deadline = next_deadline();
    kvrpcpb::DeleteRangeRequest request;
    request.set_start_key(*next);
    kvrpcpb::DeleteRangeResponse response;
    const auto ask = [&](const RegionCaller::Route& route) {
      next = UserKeyAt(route->region.end, regions.keyspace());
      request.set_end_key(next.value_or(Bytes()));
      return regions.Ask(route, StoreMethod::kKvDeleteRange, request, response, deadline);
    };
    ORRERY_RETURN_IF_ERROR(regions.AtPlace(PlaceOf(*next, regions.keyspace()), deadline, ask));
    if (!response.error().empty()) return StatusFromWire(StatusCode::kInvalidArgument, response.error());
  }
  return Status::Ok();
}

/// Takes a new deadline whenever PD reports progress.
Result<KeyspaceList> AwaitDeletion(Runtime& runtime, PdClient& pd, const KeyspaceOverview& keyspace,
                                   FunctionRef<Deadline()> next_deadline) {
  Deadline deadline = next_deadline();
  uint64_t steps = 0;
  const auto look = [&]() -> NextTry {
    ORRERY_ASSIGN_OR_RETURN(const KeyspaceDeletions unfinished, ListKeyspaceDeletions(pd, deadline));
    const KeyspaceDeletion* const deletion = unfinished.Find(keyspace.id);
    if (deletion == nullptr) return Status::Ok();
    if (std::exchange(steps, deletion->steps) != deletion->steps) deadline = next_deadline();
    const Status stalled(StatusCode::kTimeout, "it makes no progress");
    return deadline.PassedAt(runtime.clock.Now() + kDeletionPoll) ? stalled : NextTry::Later(stalled);
  };
  ORRERY_RETURN_IF_ERROR(Retry(runtime, Backoff::Every(kDeletionPoll), Deadline::Never(), look));
  ORRERY_ASSIGN_OR_RETURN(KeyspaceList left,
                          pd.Call<KeyspaceList>(PdAdminMethod::kKeyspaces, Bytes(), next_deadline()));
  if (std::ranges::count(left.keyspaces, keyspace) == 0) return left;
  return Status(StatusCode::kCompacted, "the cluster was since put back to an earlier state, which has the keyspace");
}

/// For clusters whose placement driver does not finish deletions, and whose stores do not drop keyspaces.
Result<KeyspaceList> EraseAndRemoveName(Runtime& runtime, RpcClient& rpc, PdClient& pd, const ClientOptions& options,
                                        const KeyspaceOverview& keyspace, FunctionRef<Deadline()> next_deadline) {
  // With the number 0 nothing is deleted. It shows whether the request is known, and allowed to this user.
  const Bytes trial = EncodePd(KeyspaceOverview{.name = keyspace.name});
  const Status tried = pd.Ask({PdAdminMethod::kDeleteKeyspace, trial, MethodEffect::kRead}, next_deadline()).status();
  if (tried.code() != StatusCode::kNotFound) ORRERY_RETURN_IF_ERROR(tried);
  ORRERY_ASSIGN_OR_RETURN(const Moment present, CheckMoment(pd, {}, next_deadline()));
  return AsOneChange([&]() -> Result<KeyspaceList> {
    const bool has_fences = present.era != 0;
    KvClient kv(runtime, rpc, options);
    RegionCaller regions(runtime, rpc, options);
    if (has_fences) ORRERY_RETURN_IF_ERROR(FenceKeyspace(regions, FencePhase::kDeleted, next_deadline));
    ORRERY_RETURN_IF_ERROR(EraseRawKeys(kv, has_fences, next_deadline));
    ORRERY_RETURN_IF_ERROR(EraseTransactionalKeys(regions, next_deadline));
    return pd.Call<KeyspaceList>(PdAdminMethod::kDeleteKeyspace, EncodePd(keyspace), next_deadline());
  });
}

}  // namespace

Result<KeyspaceOverview> FindKeyspace(PdClient& pd, std::string_view name, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const auto list, pd.Call<KeyspaceList>(PdAdminMethod::kKeyspaces, Bytes(), deadline));
  const auto found = std::ranges::find(list.keyspaces, name, &KeyspaceOverview::name);
  if (found != list.keyspaces.end()) return *found;
  return Status(StatusCode::kNotFound, "there is no keyspace " + Printable(name) + ": see `ctl keyspace list`");
}

Status EnsureKeyspace(PdClient& pd, const KeyspaceOverview& wanted, Deadline deadline) {
  const Status created = pd.Ask(PdAdminMethod::kCreateKeyspace, EncodePd(wanted), deadline).status();
  const bool exists = created.code() == StatusCode::kAlreadyExists ||
                      (created.code() == StatusCode::kUnknownOutcome && FindKeyspace(pd, wanted.name, deadline).ok());
  return exists ? Status::Ok() : created;
}

Result<KeyspaceDeletions> ListKeyspaceDeletions(PdClient& pd, Deadline deadline) {
  Result<KeyspaceDeletions> list = pd.Call<KeyspaceDeletions>(PdAdminMethod::kKeyspaceDeletions, Bytes(), deadline);
  if (list.code() == StatusCode::kVersionMismatch) return KeyspaceDeletions();
  return list;
}

Result<bool> HoldsRows(RegionCaller& regions, KeySpan rows, Deadline deadline) {
  while (!rows.empty()) {
    backuppb::FencedStepRequest request;
    request.set_begin(rows.begin);
    request.set_end(rows.end);
    backuppb::FencedStepResponse response;
    const auto ask = [&](const RegionCaller::Route& route) {
      return regions.Ask(route, StoreMethod::kFindOccupied, request, response, deadline);
    };
    ORRERY_RETURN_IF_ERROR(regions.AtPlace({.row_key = rows.begin}, deadline, ask));
    if (const uint32_t code = response.failure().code(); code != 0) {
      const bool wants_job = code == static_cast<uint32_t>(StatusCode::kConflict);
      return Status(wants_job ? StatusCode::kVersionMismatch : StatusCode::kUnavailable, response.failure().message());
    }
    if (!response.occupied().empty() || response.newest_record() != 0) return true;
    if (response.next() <= rows.begin) return Status(StatusCode::kCorruption, "a store's answer does not move on");
    rows.begin = response.next();
  }
  return false;
}

Status EraseKeyspace(Runtime& runtime, RpcClient& rpc, const ClientOptions& options,
                     FunctionRef<Deadline()> next_deadline) {
  ORRERY_ASSERT(options.keyspace != Keyspace());
  RegionCaller regions(runtime, rpc, options);
  // All regions are closed first, or a reader in one could take a transaction for lost whose primary key was dropped.
  ORRERY_RETURN_IF_ERROR(FenceKeyspace(regions, FencePhase::kDeleted, next_deadline));
  return FenceKeyspace(regions, FencePhase::kDropped, next_deadline);
}

Result<KeyspaceList> DeleteKeyspace(Runtime& runtime, RpcClient& rpc, PdClient& pd, ClientOptions options,
                                    const KeyspaceOverview& keyspace, FunctionRef<Deadline()> next_deadline) {
  options.keyspace = Keyspace{keyspace.id};
  if (options.keyspace == Keyspace())
    return Status(StatusCode::kInvalidArgument, "the default keyspace cannot be deleted");
  const Status begun = pd.Ask(PdAdminMethod::kBeginKeyspaceDeletion, EncodePd(keyspace), next_deadline()).status();
  if (begun.code() == StatusCode::kVersionMismatch) {
    return EraseAndRemoveName(runtime, rpc, pd, options, keyspace, next_deadline);
  }
  ORRERY_RETURN_IF_ERROR(begun);
  Result<KeyspaceList> left = AwaitDeletion(runtime, pd, keyspace, next_deadline);
  if (left.ok() || left.code() == StatusCode::kCompacted) return left;
  return Status(StatusCode::kUnknownOutcome,
                "the deletion is recorded, and the cluster will finish it (see `ctl health`), "
                "but waiting for that failed: " +
                    std::string(left.status().message()));
}

}  // namespace orrery
