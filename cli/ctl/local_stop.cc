#include "cli/ctl/local_stop.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "api/cluster_api.h"
#include "cli/common/endpoints.h"
#include "cli/common/exit_code.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "client/caller.h"
#include "runtime/address_book.h"
#include "runtime/base/escape.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"
#include "server/store/addresses/dialer.h"

namespace orrery::cli {
namespace {

constexpr Duration kAskAgainAfter = seconds(1);
/// A survey of a cluster with silent stores takes several seconds.
constexpr Duration kVerdictPatience = seconds(15);
constexpr Duration kLookupPatience = seconds(2);

/// What the local store has answered.
struct LocalVerdict {
  StoreId store;  ///< Invalid if the process is blank.
  std::vector<std::string> obstacles;
};

/// `others` are addresses of other stores. Suspends.
Result<LocalVerdict> AskLocalStore(Runtime& runtime, joining::Dialer& dialer, const std::string& local,
                                   const std::vector<std::string>& others) {
  const Deadline deadline = Deadline::After(runtime.clock.Now(), kVerdictPatience);
  ORRERY_ASSIGN_OR_RETURN(const joining::Greeting greeting, dialer.Greet(local, deadline));
  if (greeting.is_blank()) return LocalVerdict();
  ORRERY_ASSIGN_OR_RETURN(const joining::ClusterLine line, dialer.LineTo(greeting.cluster));
  line.runtime.addresses.AddFallback(greeting.node, local);
  Caller caller(line.runtime, line.rpc);
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                          caller.CallPastBusy(greeting.store(), {ClusterMethod::kAnnounceStop}, deadline).ToResult());
  ORRERY_ASSIGN_OR_RETURN(const auto verdict, ParseClusterMessage<clusterpb::StopVerdict>(answer));
  LocalVerdict found{.store = greeting.store(), .obstacles = {verdict.obstacles().begin(), verdict.obstacles().end()}};
  if (found.obstacles.empty() || !verdict.all_stop()) return found;
  // A cluster whose stores all stop, and have lost their names, is being taken down. Neither sign suffices alone.
  const Deadline soon = Deadline::After(runtime.clock.Now(), kLookupPatience);
  const auto is_denied = [&](const std::string& other) {
    return dialer.Resolve(other, soon).code() == StatusCode::kNotFound;
  };
  if (!others.empty() && std::ranges::all_of(others, is_denied)) found.obstacles.clear();
  return found;
}

void PrintVerdict(const LocalVerdict& verdict, bool json) {
  const bool can_stop = verdict.obstacles.empty();
  if (json) {
    return Print(
        "{}\n", DumpJson({{"store", verdict.store.value()}, {"can_stop", can_stop}, {"obstacles", verdict.obstacles}}));
  }
  if (!verdict.store.valid()) return Print("the store has not joined a cluster, and can stop now\n");
  Print("store {} {} stop now\n", verdict.store.value(), can_stop ? "can" : "cannot");
  for (const std::string& obstacle : verdict.obstacles) Print("  {}\n", EscapeLine(obstacle));
}

}  // namespace

int CheckLocalStop(SessionOptions options, const std::string& address, bool waits) {
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos || options.endpoints.empty()) {
    Print(stderr, "orrery: --local needs the store's address in --store, and --endpoints or ORRERY_JOIN\n");
    return kExitUsage;
  }
  // A machine's own name says nothing about the name server, because /etc/hosts has it.
  std::vector<std::string> others = ParseStoreAddresses(options.endpoints).value_or({});
  std::erase(others, address);
  options.endpoints = "127.0.0.1" + address.substr(colon);
  Result<LocalVerdict> verdict = LocalVerdict();
  const int code = RunAtEndpoints(options, [&](Runtime& runtime, joining::Dialer& dialer, const auto& endpoints) {
    const auto can_stop = [&] {
      verdict = AskLocalStore(runtime, dialer, endpoints.front(), others);
      return !waits || (verdict.ok() && verdict->obstacles.empty());
    };
    PollUntil(runtime, kAskAgainAfter, Deadline::After(runtime.clock.Now(), options.timeout()), can_stop);
    return verdict.status().Wrap("the store at " + endpoints.front());
  });
  if (code != kExitOk) return code;
  PrintVerdict(*verdict, options.json);
  return verdict->obstacles.empty() ? kExitOk : kExitRefused;
}

}  // namespace orrery::cli
