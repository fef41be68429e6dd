#include "server/store/addresses/address_watch.h"

#include <algorithm>
#include <cstddef>
#include <span>

#include "client/pd_client.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/store/addresses/reachable.h"
#include "server/store/links/link_table.h"

namespace orrery {
namespace {

constexpr Duration kAddressCheckInterval = seconds(10);
/// The pause after a failure, so that a verdict and its end come soon.
constexpr Duration kAddressRecheckInterval = seconds(1);
constexpr Duration kClientCheckInterval = minutes(1);
constexpr Duration kCheckersPoll = milliseconds(100);
constexpr Duration kFirstHeartbeatsWithin = seconds(2);
constexpr size_t kFirstCheckers = 2;
constexpr size_t kCheckersMax = 5;

}  // namespace

AddressWatch::AddressWatch(const Parts& parts) : parts_(parts) {
  parts_.verdicts.ExpectChecks();
  loop_ = parts_.runtime.domain.Spawn("address watch", [this] { Run(); });
}

void AddressWatch::Run() {
  Runtime& runtime = parts_.runtime;
  const AddressVerdicts& verdicts = parts_.verdicts;
  AwaitCheckers();
  // The client ports open later than the store's own.
  Instant clients_due = runtime.clock.Now() + kAddressCheckInterval;
  while (true) {
    const auto has_failed = [&](const auto& door) { return verdicts.HasFailed(door.first); };
    const bool with_clients =
        runtime.clock.Now() >= clients_due || std::ranges::any_of(parts_.config.doors, has_failed);
    if (with_clients) clients_due = runtime.clock.Now() + kClientCheckInterval;
    RunRound(with_clients);
    const bool hurries = verdicts.is_unreachable() || verdicts.IsAnyUndecided();
    runtime.scheduler.SleepFor(hurries ? kAddressRecheckInterval : kAddressCheckInterval);
  }
}

/// A first round without checkers would let a store with a wrong address pass.
void AddressWatch::AwaitCheckers() {
  Runtime& runtime = parts_.runtime;
  PollUntil(runtime, kCheckersPoll, Deadline(), [this] { return parts_.pd.answered_at() != Instant::Min(); });
  const auto is_self = [this](const auto& entry) { return entry.first == NodeIdOf(parts_.config.store); };
  PollUntil(runtime, kCheckersPoll, Deadline::After(runtime.clock.Now(), kFirstHeartbeatsWithin),
            [&] { return !Checkers().empty() || std::ranges::all_of(runtime.addresses.all(), is_self); });
}

/// The stores with a working direct link. Each round begins with other ones.
std::vector<StoreId> AddressWatch::Checkers() const {
  std::vector<StoreId> stores;
  for (const auto& [store, heartbeat] : parts_.links.Heartbeats()) {
    if (!parts_.links.IsUnreachable(store) && parts_.links.NextHop(store) == store) stores.push_back(store);
  }
  if (stores.empty()) return stores;
  const uint64_t first = (parts_.config.store.value() + rounds_ * kFirstCheckers) % stores.size();
  std::rotate(stores.begin(), stores.begin() + static_cast<ptrdiff_t>(first), stores.end());
  stores.resize(std::min(stores.size(), kCheckersMax));
  return stores;
}

void AddressWatch::RunRound(bool with_clients) {
  const StoreConfig& config = parts_.config;
  clusterpb::CheckAddressRequest request;
  request.set_address(config.address);
  request.set_node(NodeIdOf(config.store).value());
  request.set_host(std::string(config.placement.host()));
  std::vector<std::string> kinds;
  for (const auto& [kind, address] : config.doors) {
    if (!with_clients || !IsReachable(address) || address.ends_with(":0")) continue;
    kinds.push_back(kind);
    request.add_client_addresses(address);
  }
  const std::vector<StoreId> checkers = Checkers();
  const size_t first = std::min(checkers.size(), kFirstCheckers);
  const joining::AddressRound round = joining::AskCheckers(
      {parts_.runtime, parts_.rpc}, request, std::span(checkers).first(first), std::span(checkers).subspan(first));
  ++rounds_;
  if (round.own.reached > 0) ORRERY_PROBE(parts_.runtime.probes, "server.address.verified");
  Record(AddressVerdicts::kOwn, config.address, round.own);
  for (size_t i = 0; i < kinds.size(); ++i) Record(kinds[i], config.doors.at(kinds[i]), round.clients[i]);
}

void AddressWatch::Record(const std::string& kind, const std::string& address, const joining::AddressTally& tally) {
  Runtime& runtime = parts_.runtime;
  if (!parts_.verdicts.Record(kind, address, tally)) return;
  if (!tally.is_failure()) {
    ORRERY_PROBE(runtime.probes, "server.address.reachable_again");
    ORRERY_LOG(runtime.log, LogLevel::kInfo, "node", "other stores can connect to {} again", address);
  } else if (kind == AddressVerdicts::kOwn) {
    ORRERY_PROBE(runtime.probes, "server.address.unreachable");
    ORRERY_LOG(
        runtime.log, LogLevel::kWarn, "node",
        "other stores cannot connect to this one at {} ({}): it hands over its leaderships and takes no replicas",
        address, tally.problem);
  } else {
    ORRERY_LOG(runtime.log, LogLevel::kWarn, "node", "other stores cannot connect to the {} address {} ({})", kind,
               address, tally.problem);
  }
}

}  // namespace orrery
