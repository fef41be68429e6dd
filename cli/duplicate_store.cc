#include "cli/duplicate_store.h"

#include <set>

#include "api/pd_api.h"
#include "cli/exit_code.h"
#include "cli/session.h"
#include "client/inspect.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

constexpr Duration kDuplicateInquiryTimeout = milliseconds(500);

/// Where the placement driver's members believe `id` to be. It needs no leader, which may be that very store.
std::set<std::string> BelievedAddresses(Session& session, StoreId id) {
  const Deadline deadline = Deadline::After(session.runtime.clock.Now(), kDuplicateInquiryTimeout);
  clusterpb::InspectRequest request;
  request.set_locate_store(id.value());
  std::vector<RpcCall> calls;
  for (const StoreId member : session.cluster.placement.members) {
    const Endpoint to{NodeIdOf(member)};
    calls.push_back(session.rpc.CallAsync(to, ClusterMethod::kInspect, request.SerializeAsString(), deadline));
  }
  std::set<std::string> addresses;
  for (RpcCall& call : calls) {
    const Result<clusterpb::ProcessInfo> info = ProcessInfoOf(call.Get());
    if (info.ok()) addresses.insert(info->located().begin(), info->located().end());
  }
  return addresses;
}

/// The same from the placement driver's leader, which knows it even if it runs release 00001bd or holds no data.
/// Each member is asked once: when the whole cluster starts, there is no leader to wait for.
std::string RegisteredAddress(Session& session, StoreId id) {
  const Deadline deadline = Deadline::After(session.runtime.clock.Now(), kDuplicateInquiryTimeout);
  std::vector<RpcCall> calls;
  for (const StoreId member : session.cluster.placement.members) {
    calls.push_back(session.rpc.CallAsync(Endpoint{NodeIdOf(member)}, PdMethod::kOverview, Bytes(), deadline));
  }
  for (RpcCall& call : calls) {
    const RpcReply reply = call.Get();
    const Result<PdOverview> overview = reply.status.ok() ? DecodePd<PdOverview>(reply.payload) : reply.status;
    if (!overview.ok()) continue;
    for (const StoreOverview& store : overview->stores) {
      if (store.store == id) return store.address;
    }
  }
  return "";
}

}  // namespace

Status CheckIdIsFree(const std::string& config_path, const ClusterConfig& cluster, const StoreConfig& config,
                     const std::string& listen_address) {
  std::set<std::string> addresses{config.address};
  if (const ClusterStore* listed = cluster.Find(config.store)) addresses.insert(listed->address);
  // A process at the listen address needs no question: this one will fail to listen.
  addresses.erase(listen_address);
  if (addresses.empty() && cluster.placement.members.empty()) return Status::Ok();
  Status taken;
  const auto ask = [&](Session& session) {
    const std::string registered = RegisteredAddress(session, config.store);
    if (!registered.empty()) addresses.insert(registered);
    addresses.merge(BelievedAddresses(session, config.store));
    addresses.erase(listen_address);
    if (addresses.empty()) return Status::Ok();
    session.runtime.addresses.Remove(NodeIdOf(config.store));
    for (const std::string& address : addresses) session.runtime.addresses.AddFallback(NodeIdOf(config.store), address);
    const Result<IdentifyResponse> other =
        session.admin.Identify(config.store, Deadline::After(session.runtime.clock.Now(), kDuplicateInquiryTimeout));
    if (other.ok()) {
      taken = Status(StatusCode::kAlreadyExists,
                     "store " + ToString(config.store) + " is running already, at " + other->address);
    }
    return Status::Ok();
  };
  const int code = RunSession({.config_path = config_path, .timeout_seconds = 0.2}, ask);
  return code == kExitOk ? taken : Status(StatusCode::kInvalidArgument, "no client could be started");
}

}  // namespace orrery::cli
