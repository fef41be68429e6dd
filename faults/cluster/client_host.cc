#include "faults/cluster/client_host.h"

#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

constexpr size_t kTasksMax = 1000;
constexpr Duration kRetryPause = milliseconds(200);

/// Small enough that clients who share a process have to wait for each other.
size_t SessionWindowOf(Runtime& runtime) {
  constexpr size_t kWindows[] = {1, 2, kSessionWindow};
  Random draw = runtime.random.Split("session_window");
  return kWindows[draw.Below(std::size(kWindows))];
}

ClientOptions OptionsFor(std::vector<StoreId> stores, Duration attempt_timeout, size_t session_window,
                         Duration attempt_timeout_max = {}) {
  ClientOptions options;
  options.stores = std::move(stores);
  options.attempt_timeout = attempt_timeout;
  options.session_window = session_window;
  options.attempt_timeout_max = attempt_timeout_max;
  return options;
}

RpcEnvironment EnvironmentOver(Network& network, Runtime& runtime) {
  const RpcEnvironment usual = RpcEnvironment::Of(runtime);
  return RpcEnvironment{.scheduler = usual.scheduler,
                        .domain = usual.domain,
                        .network = network,
                        .probes = usual.probes,
                        .random = usual.random};
}

std::unique_ptr<GrpcPdGateway> MakePdGateway(Runtime& runtime, const std::vector<StoreId>& members,
                                             const TikvNetwork::AddressesOf& addresses_of,
                                             std::string TikvAddresses::*endpoint) {
  if (addresses_of == nullptr) return nullptr;
  std::map<StoreId, std::string> addresses;
  std::map<StoreId, std::string> stores;
  for (const StoreId member : members) {
    const TikvAddresses all = addresses_of(NodeIdOf(member));
    addresses[member] = all.*endpoint;
    stores[member] = all.store;
  }
  return std::make_unique<GrpcPdGateway>(runtime, addresses, stores);
}

}  // namespace

ClientHost::ClientHost(Runtime& runtime, const std::vector<StoreId>& stores, Duration attempt_timeout,
                       TikvNetwork::AddressesOf tikv_doors, Duration attempt_timeout_max)
    : ClientHost(runtime, stores, std::move(tikv_doors), OptionsFor(stores, attempt_timeout, SessionWindowOf(runtime)),
                 OptionsFor(stores, attempt_timeout, SessionWindowOf(runtime), attempt_timeout_max)) {}

ClientHost::ClientHost(Runtime& runtime, const std::vector<StoreId>& drivers, const ClientOptions& options)
    : ClientHost(runtime, drivers, nullptr, options, options) {}

ClientHost::ClientHost(Runtime& runtime, const std::vector<StoreId>& drivers, TikvNetwork::AddressesOf tikv_doors,
                       ClientOptions raw, ClientOptions transactional)
    : tikv_(tikv_doors == nullptr ? nullptr : std::make_unique<TikvNetwork>(runtime, tikv_doors)),
      tap_(tikv_ == nullptr ? runtime.network : *tikv_),
      runtime_(runtime),
      pd_gateway_(MakePdGateway(runtime_, drivers, tikv_doors, &TikvAddresses::placement)),
      pd_v1_gateway_(MakePdGateway(runtime_, drivers, tikv_doors, &TikvAddresses::placement_v1)),
      pd_v1_raw_gateway_(MakePdGateway(runtime_, drivers, tikv_doors, &TikvAddresses::placement_v1_raw)),
      transport_(EnvironmentOver(tap_, runtime)),
      rpc_(transport_),
      kv_(runtime, rpc_, std::move(raw)),
      admin_(runtime, rpc_, kv_),
      pd_(runtime, rpc_, drivers),
      transactions_(runtime, rpc_, pd_, std::move(transactional)),
      tasks_(runtime.domain, "harness", kTasksMax) {}

void ClientHost::Spawn(FiberName name, std::function<void(ClientHost&)> body) {
  const bool spawned = tasks_.TrySpawn(name, [this, body = std::move(body)] { body(*this); });
  ORRERY_ASSERT(spawned);
}

Deadline ClientHost::DeadlineIn(Duration span) const {
  return Deadline::After(runtime_.clock.Now(), span);
}

void ClientHost::PauseBeforeRetry() {
  runtime_.scheduler.SleepUntil(runtime_.clock.Now() + kRetryPause);
}

Status ClientHost::Insist(Deadline deadline, FunctionRef<Status()> step) {
  while (true) {
    Status status = step();
    if (status.ok() || deadline.PassedAt(runtime_.clock.Now())) return status;
    PauseBeforeRetry();
  }
}

void ClientHost::RequestStop() {
  runtime_.process.Exit(Status::Ok());
}

}  // namespace orrery::faults
