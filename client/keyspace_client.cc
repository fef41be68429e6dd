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
#include "runtime/fiber/change_scope.h"

namespace orrery {
namespace {

/// Afterwards no region takes new data of the keyspace.
Status CloseKeyspace(RegionCaller& regions, FunctionRef<Deadline()> next_deadline) {
  const Fence fence = DeletionFence(regions.keyspace());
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

Result<KeyspaceList> DeleteKeyspace(Runtime& runtime, RpcClient& rpc, PdClient& pd, ClientOptions options,
                                    const KeyspaceOverview& keyspace, FunctionRef<Deadline()> next_deadline) {
  options.keyspace = Keyspace{keyspace.id};
  if (options.keyspace == Keyspace())
    return Status(StatusCode::kInvalidArgument, "the default keyspace cannot be deleted");
  // With the number 0 nothing is deleted. It shows whether the request is known, and allowed to this user.
  const Bytes trial = EncodePd(KeyspaceOverview{.name = keyspace.name});
  const Status tried = pd.Ask({PdAdminMethod::kDeleteKeyspace, trial, MethodEffect::kRead}, next_deadline()).status();
  if (tried.code() != StatusCode::kNotFound) ORRERY_RETURN_IF_ERROR(tried);
  ORRERY_ASSIGN_OR_RETURN(const Moment present, CheckMoment(pd, {}, next_deadline()));
  const bool has_eras = present.era != 0;
  KvClient kv(runtime, rpc, options);
  RegionCaller regions(runtime, rpc, std::move(options));
  return AsOneChange([&]() -> Result<KeyspaceList> {
    if (has_eras) ORRERY_RETURN_IF_ERROR(CloseKeyspace(regions, next_deadline));
    ORRERY_RETURN_IF_ERROR(EraseRawKeys(kv, has_eras, next_deadline));
    ORRERY_RETURN_IF_ERROR(EraseTransactionalKeys(regions, next_deadline));
    return pd.Call<KeyspaceList>(PdAdminMethod::kDeleteKeyspace, EncodePd(keyspace), next_deadline());
  });
}

}  // namespace orrery
