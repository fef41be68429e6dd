#include "server/store/addresses/address_service.h"

#include <vector>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"
#include "server/store/addresses/address_check.h"
#include "server/store/links/link_network.h"
#include "server/store/links/link_table.h"

namespace orrery {
namespace {

using clusterpb::AddressFinding;

/// After this time, the link table has noticed a store that is paused or cut off.
constexpr Duration kSilenceNoticedAfter = LinkNetwork::kPeriod * (LinkTable::kSilentPeriods + 1);
/// A greeting that fails sooner is repeated once.
constexpr Duration kQuickFailure = seconds(1);

}  // namespace

void AddressService::RegisterAt(RpcServer& server) {
  server.Register(ClusterMethod::kCheckAddress, MethodName(ClusterMethod::kCheckAddress),
                  [this](const RpcContext&, ByteView request) { return RpcReply(Answer(request)); });
}

/// A store that is paused or cut off answers at no address, and a broken link is reported as such.
bool AddressService::IsOutOfTouch(const joining::Greeting& subject) const {
  if (subject.is_blank()) return false;
  return parts_.links.IsUnreachable(subject.store()) || parts_.links.NextHop(subject.store()) != subject.store();
}

Result<Bytes> AddressService::Answer(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const auto request, ParseClusterMessage<clusterpb::CheckAddressRequest>(bytes));
  if (request.client_addresses_size() > joining::kCheckedAddressesMax) {
    return Status(StatusCode::kInvalidArgument, "the request has too many addresses to check");
  }
  clusterpb::CheckAddressResponse response;
  // On one machine, an address may work that works nowhere else.
  const bool shares_host = !request.host().empty() && request.host() == parts_.config.placement.host();
  if (parts_.dialer == nullptr || shares_host) return response.SerializeAsString();
  const joining::Greeting subject{.cluster = request.blank() ? ClusterId() : parts_.config.cluster,
                                  .node = NodeId(request.node())};
  *response.mutable_own() = CheckSubject(request.address(), subject);
  if (response.own().outcome() == AddressFinding::REACHED) CheckClients(request, response);
  if (IsOutOfTouch(subject)) {
    ORRERY_PROBE(parts_.runtime.probes, "server.address.out_of_touch");
    response.Clear();
  }
  return response.SerializeAsString();
}

AddressFinding AddressService::CheckSubject(const std::string& address, const joining::Greeting& subject) {
  Runtime& runtime = parts_.runtime;
  const Instant began = runtime.clock.Now();
  AddressFinding finding = joining::CheckStoreAddress(runtime, *parts_.dialer, address, subject);
  if (finding.outcome() != AddressFinding::FAILED || subject.is_blank()) return finding;
  const bool tries_again = runtime.clock.Now() - began < kQuickFailure;
  runtime.scheduler.SleepUntil(began + kSilenceNoticedAfter);
  return tries_again ? joining::CheckStoreAddress(runtime, *parts_.dialer, address, subject) : finding;
}

void AddressService::CheckClients(const clusterpb::CheckAddressRequest& request,
                                  clusterpb::CheckAddressResponse& response) {
  std::vector<Task> checks;
  for (int i = 0; i < request.client_addresses_size(); ++i) {
    AddressFinding* const finding = response.add_clients();
    checks.push_back(parts_.runtime.domain.Spawn({"check client address", checks.size()}, [this, &request, finding, i] {
      *finding =
          joining::CheckClientAddress(parts_.runtime, *parts_.dialer, request.client_addresses(i), request.address());
    }));
  }
  for (Task& check : checks) check.Join();
}

}  // namespace orrery
