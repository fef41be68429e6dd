#include "faults/invariants/outcome_watch.h"

#include <fmt/core.h>

#include "runtime/clock.h"
#include "runtime/network.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

/// Regions forget a session ten minutes after it began, by their own clocks, and a client uses it for five.
constexpr Duration kSessionsEndAfter = minutes(5);

NodeId ProcessOf(ClientHost& node) {
  return node.runtime().network.self().node;
}

}  // namespace

void OutcomeWatch::OnFault(const FaultEntry& fault) {
  if (fault.kind == FaultKind::kWallStep) clock_steps_ += std::chrono::abs(Duration(fault.amount));
}

UnknownLaw::Sight OutcomeWatch::SightOf(ClientHost& node) const {
  return {.clock = node.runtime().clock.Now(),
          .left = cluster_.world().MessagesLeft(ProcessOf(node)) + node.tikv_requests(),
          .waits = cluster_.world().MessagesWait(ProcessOf(node)),
          .forgotten = node.tap().forgotten_answers(),
          .timeouts = node.rpc().counts().timeouts};
}

UnknownLaw::Write OutcomeWatch::Begin(ClientHost& node, Duration timeout) const {
  return {.process = ProcessOf(node), .timeout = timeout, .begun = SightOf(node)};
}

void OutcomeWatch::End(ClientHost& node, const UnknownLaw::Write& write, const WorkloadStats& before,
                       const WorkloadClient& client) {
  if (client.stats.unknown == before.unknown) return;
  const std::optional<UnknownLaw::Needless> needless = UnknownLaw::OnUnknown(write, SightOf(node));
  if (!needless) return;
  if (client.cannot_retry && needless->kind == "early") return;
  if (clock_steps_ >= kSessionsEndAfter && needless->kind == "early") return;
  cluster_.Break("needless-unknown",
                 fmt::format("{} calls the outcome of a write unknown {}", cluster_.world().NameOf(write.process),
                             needless->words),
                 needless->kind);
}

}  // namespace orrery::faults
