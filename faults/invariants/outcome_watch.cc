#include "faults/invariants/outcome_watch.h"

#include <fmt/core.h>

#include "runtime/clock.h"
#include "runtime/network.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

/// After a fault: a few elections, however unlucky, and clients that find the new leader.
Duration RecoveryOf(const RegionOptions& region) {
  return region.tick * (4 * region.raft.election_ticks) + seconds(2);
}

NodeId ProcessOf(ClientHost& node) {
  return node.runtime().network.self().node;
}

}  // namespace

OutcomeWatch::OutcomeWatch(SimCluster& cluster, const ClusterShape& shape)
    : cluster_(cluster), law_(RecoveryOf(shape.options.region)), crowded_(shape.options.requests_max <= shape.clients) {
  cluster_.world().OnPause([this, tick = shape.options.region.tick](Duration pause) {
    if (pause >= tick) law_.OnHindrance(pause, cluster_.world().Now());  // Shorter ones cost no leader its office.
  });
}

OutcomeWatch::~OutcomeWatch() {
  cluster_.world().OnPause(nullptr);
}

void OutcomeWatch::OnFault(const FaultEntry& fault) {
  const Duration now = cluster_.world().Now();
  law_.OnFault(fault, now);
  clocks_stepped_ |= fault.kind == FaultKind::kWallStep;
  if (fault.kind == FaultKind::kResetConnections) closing_until_ = std::max(closing_until_, now);
  if (fault.kind == FaultKind::kDelayedDuplicates) {
    for (const FaultStep& step : fault.steps) resets_.insert(now + step.after);
  }
  if (fault.kind == FaultKind::kGracefulRestart) OnGracefulStop();
}

void OutcomeWatch::OnGracefulStop() {
  closing_until_ = cluster_.world().Now() + StoreOptions().stop_patience;
}

Duration OutcomeWatch::LongestCalm(Duration span) const {
  const Duration now = cluster_.world().Now();
  const bool reset = resets_.lower_bound(now - span) != resets_.upper_bound(now);
  return crowded_ || reset || now - span <= closing_until_ ? Duration(0) : law_.LongestCalm(now - span, now);
}

UnknownLaw::Sight OutcomeWatch::SightOf(ClientHost& node) const {
  return {.now = cluster_.world().Now(),
          .clock = node.runtime().clock.Now(),
          .left = cluster_.world().MessagesLeft(ProcessOf(node)) + node.tikv_requests(),
          .waits = cluster_.world().MessagesWait(ProcessOf(node))};
}

UnknownLaw::Write OutcomeWatch::Begin(ClientHost& node, Duration timeout) const {
  return {.process = ProcessOf(node), .timeout = timeout, .begun = SightOf(node)};
}

void OutcomeWatch::End(ClientHost& node, const UnknownLaw::Write& write, const WorkloadStats& before,
                       const WorkloadClient& client) {
  if (client.stats.unknown == before.unknown) return;
  const std::optional<UnknownLaw::Needless> needless = law_.OnUnknown(write, SightOf(node), client.WaitedUntil());
  if (!needless || (crowded_ && needless->kind == "calm")) return;
  if (client.cannot_retry && needless->kind == "early") return;
  // Once a calendar was ahead by which regions go, sessions that were open are too old.
  if (clocks_stepped_ && needless->kind == "early") return;
  cluster_.Break("needless-unknown",
                 fmt::format("{} calls the outcome of a write unknown {}", cluster_.world().NameOf(write.process),
                             needless->words),
                 needless->kind);
}

}  // namespace orrery::faults
