#include "server/store/lease_settings_check.h"

#include <fmt/core.h>

#include "client/inspect.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/process_service.h"

namespace orrery {
namespace {

constexpr Duration kLeaseCheckInterval = seconds(1);

bool LeasesAgree(const clusterpb::ProcessInfo& a, const clusterpb::ProcessInfo& b) {
  return (!a.lease_reads() && !b.lease_reads()) ||
         (a.tick_ns() == b.tick_ns() && a.election_ticks() == b.election_ticks());
}

std::string LeaseSettingsText(const clusterpb::ProcessInfo& info) {
  return fmt::format("raft.tick_ms = {} and raft.election_ticks = {}", info.tick_ns() / 1'000'000,
                     info.election_ticks());
}

/// One round. Removes the peers that need not be asked again. Suspends.
Status CompareLeaseSettings(Runtime& runtime, RpcClient& rpc, const ProcessService& self, std::set<StoreId>& peers) {
  // Taken before asking: of two that started together, rather both end than neither.
  const clusterpb::ProcessInfo own = self.Describe();
  const Deadline deadline = Deadline::After(runtime.clock.Now(), kLeaseCheckInterval);
  for (const auto& [store, info] : InspectProcesses(runtime, rpc, peers, deadline)) {
    if (info.ok() ? LeasesAgree(own, *info) : info.code() == StatusCode::kVersionMismatch) {
      peers.erase(store);
    } else if (info.ok() && info->uptime_ms() >= own.uptime_ms()) {
      return Status(StatusCode::kInvalidArgument,
                    fmt::format("this store has {}, but store {} runs with {}: lease reads need them to be equal",
                                LeaseSettingsText(own), store.value(), LeaseSettingsText(*info)));
    }
  }
  return Status::Ok();
}

}  // namespace

Task CheckLeaseSettings(Runtime& runtime, RpcClient& rpc, const ProcessService& self, std::set<StoreId> peers) {
  return runtime.domain.Spawn("lease settings", [&runtime, &rpc, &self, peers = std::move(peers)]() mutable {
    while (true) {
      const Status equal = CompareLeaseSettings(runtime, rpc, self, peers);
      if (!equal.ok()) return runtime.process.Exit(equal);
      if (peers.empty()) return;
      runtime.scheduler.SleepFor(kLeaseCheckInterval);
    }
  });
}

}  // namespace orrery
