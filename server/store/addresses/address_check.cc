#include "server/store/addresses/address_check.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/caller.h"
#include "runtime/base/escape.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery::joining {
namespace {

using clusterpb::AddressFinding;

constexpr Duration kCheckLookupTimeout = seconds(2);
constexpr Duration kCheckConnectTimeout = seconds(3);
constexpr Duration kCheckerTimeout = seconds(10);
constexpr size_t kCheckProblemBytesMax = 300;

Deadline CheckDeadline(Runtime& runtime, Duration span) {
  return Deadline::After(runtime.clock.Now(), span);
}

AddressFinding MakeFinding(AddressFinding::Outcome outcome, std::string_view problem = "") {
  AddressFinding finding;
  finding.set_outcome(outcome);
  finding.set_problem(std::string(problem));
  return finding;
}

/// Only a name server that says that the name does not exist shows that the address is wrong.
AddressFinding FindingOfLookup(Runtime& runtime, const Status& failure) {
  if (failure.code() == StatusCode::kNotFound || failure.code() == StatusCode::kInvalidArgument) {
    return MakeFinding(AddressFinding::FAILED, failure.message());
  }
  ORRERY_PROBE(runtime.probes, "server.address.resolver_failed");
  return {};
}

bool AreOnLoopback(const std::vector<std::string>& numeric) {
  return std::ranges::all_of(
      numeric, [](const std::string& each) { return each.starts_with("127.") || each.starts_with("[::1]:"); });
}

void CountFinding(StoreId checker, const AddressFinding& finding, AddressTally& tally) {
  if (finding.outcome() == AddressFinding::REACHED) ++tally.reached;
  if (finding.outcome() != AddressFinding::FAILED || tally.failed++ > 0) return;
  tally.problem = fmt::format("store {} reports: {}", checker.value(),
                              EscapeLine(finding.problem().substr(0, kCheckProblemBytesMax)));
}

void CollectFindings(const ClusterLine& line, const Bytes& request, std::span<const StoreId> checkers,
                     AddressRound& round) {
  const auto answers =
      Caller(line.runtime, line.rpc)
          .CallAll(checkers, {ClusterMethod::kCheckAddress, request}, CheckDeadline(line.runtime, kCheckerTimeout),
                   ParseClusterMessage<clusterpb::CheckAddressResponse>);
  for (const auto& [checker, answer] : answers) {
    if (!answer.ok()) continue;  // It may run a release without this method.
    CountFinding(checker, answer->own(), round.own);
    if (std::cmp_not_equal(answer->clients_size(), round.clients.size())) continue;
    for (int i = 0; i < answer->clients_size(); ++i) {
      CountFinding(checker, answer->clients(i), round.clients[static_cast<size_t>(i)]);
    }
  }
}

}  // namespace

AddressRound AskCheckers(const ClusterLine& line, const clusterpb::CheckAddressRequest& request,
                         std::span<const StoreId> first, std::span<const StoreId> more) {
  AddressRound round;
  round.clients.resize(static_cast<size_t>(request.client_addresses_size()));
  const Bytes bytes = request.SerializeAsString();
  CollectFindings(line, bytes, first, round);
  const auto has_failed = [](const AddressTally& tally) { return tally.failed > 0; };
  if (!round.own.is_conclusive() || has_failed(round.own) || std::ranges::any_of(round.clients, has_failed)) {
    CollectFindings(line, bytes, more, round);
  }
  return round;
}

AddressFinding CheckStoreAddress(Runtime& runtime, Dialer& dialer, const std::string& address,
                                 const Greeting& subject) {
  const auto numeric = dialer.Resolve(address, CheckDeadline(runtime, kCheckLookupTimeout));
  if (!numeric.ok()) return FindingOfLookup(runtime, numeric.status());
  const Greetings answers =
      GreetAll(runtime, dialer, *numeric, CheckDeadline(runtime, kCheckConnectTimeout), kGreetingGrace);
  bool is_reached = false;
  for (const auto& [at, greeting] : answers) {
    if (!greeting.ok()) continue;
    if (*greeting != subject) return MakeFinding(AddressFinding::FAILED, "another process answers at " + at);
    is_reached = true;
  }
  if (is_reached) return MakeFinding(AddressFinding::REACHED);
  if (IsAnyRefused(answers)) return {};
  return MakeFinding(AddressFinding::FAILED, answers.front().greeting.status().message());
}

AddressFinding CheckClientAddress(Runtime& runtime, Dialer& dialer, const std::string& address,
                                  const std::string& own) {
  const auto numeric = dialer.Resolve(address, CheckDeadline(runtime, kCheckLookupTimeout));
  if (!numeric.ok()) return FindingOfLookup(runtime, numeric.status());
  if (AreOnLoopback(*numeric)) {
    // A connection would reach this machine's own port.
    const auto store = dialer.Resolve(own, CheckDeadline(runtime, kCheckLookupTimeout));
    if (!store.ok()) return {};
    if (!AreOnLoopback(*store)) return MakeFinding(AddressFinding::FAILED, "it is on the loopback");
  }
  const Status connected = runtime.streams.Connect(address, CheckDeadline(runtime, kCheckConnectTimeout)).status();
  return connected.ok() ? MakeFinding(AddressFinding::REACHED)
                        : MakeFinding(AddressFinding::FAILED, connected.message());
}

}  // namespace orrery::joining
