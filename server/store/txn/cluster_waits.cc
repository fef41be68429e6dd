#include "server/store/txn/cluster_waits.h"

#include <algorithm>

#include "api/txn_driver_api.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Nobody waits for the answer longer than for a lock that is likely to be free soon.
constexpr TunableDuration kPatience("timeout.server.txn.wait_report", milliseconds(500), milliseconds(5));
constexpr size_t kFarewellsMax = 256;

}  // namespace

ClusterWaits::ClusterWaits(Runtime& runtime, PdClient& pd)
    : runtime_(runtime), pd_(pd), farewells_(runtime.domain, "waits that end", kFarewellsMax) {}

txn::Deadlocks::Cluster ClusterWaits::Functions() {
  return {.add = [this](const txn::Refusal::Wait& wait, Duration remaining) { return Add(wait, remaining); },
          .remove = [this](const txn::Refusal::Wait& wait) { Remove(wait); }};
}

Result<std::vector<txn::Refusal::Wait>> ClusterWaits::Add(const txn::Refusal::Wait& wait, Duration remaining) {
  const Duration patience = std::clamp(remaining, Duration(0), kPatience.Get());
  const WaitReport report{.wait = wait, .remaining_ms = static_cast<uint64_t>(remaining / milliseconds(1)) + 1};
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer, pd_.Ask(TxnDriverMethod::kWait, Encode(report),
                                                      Deadline::After(runtime_.clock.Now(), patience)));
  return DecodeWaitCircle(answer);
}

void ClusterWaits::Remove(const txn::Refusal::Wait& wait) {
  const bool spawned = farewells_.TrySpawn(FiberName("farewell", wait.waiter.value()), [this, wait] {
    const Deadline soon = Deadline::After(runtime_.clock.Now(), kPatience.Get());
    // If it does not arrive, the wait is forgotten when its time is up.
    pd_.Ask(TxnDriverMethod::kWait, Encode(WaitReport{.wait = wait, .ends = true}), soon).status().IgnoreError();
  });
  static_cast<void>(spawned);  // The same holds if there are too many.
}

}  // namespace orrery
