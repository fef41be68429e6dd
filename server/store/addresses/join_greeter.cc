#include "server/store/addresses/join_greeter.h"

#include <algorithm>
#include <string>
#include <vector>

#include "client/pd_client.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kPdSilentAfter = seconds(2);
constexpr Duration kJoinGreetingInterval = seconds(1);
/// It is as long as the C library waits for a name server, so that a slow name is heard even if others answer at once.
constexpr Duration kJoinGreetingTimeout = seconds(5);

void LearnFromJoin(Runtime& runtime, const StoreConfig& config, joining::Dialer& dialer, PdClient& pd,
                   const std::string& name) {
  const Deadline deadline = Deadline::After(runtime.clock.Now(), kJoinGreetingTimeout);
  const joining::Greetings greetings = joining::GreetAll(runtime, dialer, {name}, deadline, kJoinGreetingTimeout);
  for (const auto& [store, address] : joining::StoresAmong(greetings, config.cluster)) {
    if (store == config.store) continue;
    pd.Learn({store});
    if (std::ranges::count(runtime.addresses.Candidates(NodeIdOf(store)), address) > 0) continue;
    ORRERY_PROBE(runtime.probes, "server.address.found_by_greeting");
    ORRERY_LOG(runtime.log, LogLevel::kInfo, "join", "store {} answers at {}", store.value(), address);
    runtime.addresses.AddFallback(NodeIdOf(store), address);
  }
}

}  // namespace

Task GreetWhilePdIsSilent(Runtime& runtime, const StoreConfig& config, joining::Dialer& dialer, PdClient& pd) {
  return runtime.domain.Spawn("join greeter", [&runtime, &config, &dialer, &pd] {
    const std::vector<std::string>& names = config.dialing.join;
    std::vector<Task> greetings(names.size());  // Each name has a task, so that a silent one delays no other.
    while (true) {
      runtime.scheduler.SleepFor(kJoinGreetingInterval);
      if (pd.answered_at() > runtime.clock.Now() - kPdSilentAfter) continue;
      for (size_t i = 0; i < names.size(); ++i) {
        if (greetings[i].running() || names[i] == config.address) continue;
        greetings[i] =
            runtime.domain.Spawn({"greet join", i}, [&, i] { LearnFromJoin(runtime, config, dialer, pd, names[i]); });
      }
    }
  });
}

}  // namespace orrery
