#include "faults/invariants/operation_bound.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "faults/run/operation_text.h"

namespace orrery::faults {
namespace {

constexpr int kBoundInElectionTimeouts = 15;
constexpr Duration kElectionTimeoutMin = seconds(1);
constexpr Duration kBoundLookInterval = milliseconds(100);
/// A client repeats an operation sooner than this, unless it follows a capsule from which operations were removed.
constexpr Duration kCountedPauseMax = seconds(1);

double SecondsOf(Duration time) {
  return std::chrono::duration<double>(time).count();
}

}  // namespace

Duration OperationBound::bound() const {
  const RegionOptions& region = cluster_.shape().options.region;
  return std::max<Duration>(region.tick * region.raft.election_ticks, kElectionTimeoutMin) * kBoundInElectionTimeouts;
}

void OperationBound::Judge(Scope scope, std::string circumstances) {
  scope_ = scope;
  circumstances_ = std::move(circumstances);
  if (scope == Scope::kNobody) return;
  for (Client& client : clients_) client.failures = client.served = 0;
  RestartTime();
}

void OperationBound::RestartTime() {
  for (Client& client : clients_) client.counted_from = client.ended = world_.Now();
}

bool OperationBound::IsJudged(const Client& client) const {
  return !client.has_left && (scope_ == Scope::kAll || (scope_ == Scope::kQuorum && !client.needs_every_store));
}

void OperationBound::OnBegin(Client& client, const Operation& operation) {
  const Duration now = world_.Now();
  client.is_waiting = true;
  if (client.state != nullptr) client.idle_until = client.state->idle_until;
  if (client.failures > 0) {
    client.counted_from += std::max(now - client.ended - kCountedPauseMax, Duration(0));
    return;
  }
  client.operation = operation;
  client.began = client.counted_from = now;
}

void OperationBound::OnEnd(Client& client, bool has_failed) {
  const bool is_judged = IsJudged(client);
  if (client.state != nullptr) share_.Count(is_judged);
  client.is_waiting = false;
  client.ended = world_.Now();
  client.failures = has_failed && is_judged ? client.failures + 1 : 0;
  if (client.failures == 0) ++client.served;
  if (client.failures > 0 && client.ended - client.counted_from > bound()) Accuse(client);
}

bool OperationBound::AreAllServed() const {
  return std::ranges::all_of(clients_, [this](const Client& client) {
    return !IsJudged(client) || (client.served >= kServedMin && client.failures == 0);
  });
}

void OperationBound::RequireAllServed() {
  for (const Client& client : clients_) {
    const bool is_stuck = client.failures > 0 || (client.is_waiting && client.served < kServedMin);
    if (IsJudged(client) && is_stuck) return Accuse(client);
  }
}

void OperationBound::AfterEvent() {
  const Duration now = world_.Now();
  if (now < next_look_ || clients_.empty()) return;
  next_look_ = now + kBoundLookInterval;
  CheckSpaceRefusals();
  for (Client& client : clients_) {
    if (!client.is_waiting || !IsJudged(client)) continue;
    const std::optional<Instant> clock = world_.ClockOf(client.process);
    if (client.state != nullptr && clock && client.state->idle_until != client.idle_until) {
      const Duration ago = std::max(*clock - client.state->idle_until, Duration(0));
      client.counted_from = std::max(client.counted_from, now - ago);
    }
    if (now - client.counted_from > bound()) return Accuse(client);
  }
}

void OperationBound::Accuse(const Client& client) {
  const std::string repeated = client.failures == 0 ? "" : fmt::format(" in {} attempts", client.failures + 1);
  cluster_.Break("unavailable",
                 fmt::format("{} began {} at {:.3f} s, and had no success by {:.3f} s{}, although {}", client.name,
                             Describe(client.operation), SecondsOf(client.began), SecondsOf(world_.Now()), repeated,
                             circumstances_),
                 client.failures == 0 ? "timeout" : "failures");
}

void OperationBound::CheckSpaceRefusals() {
  const sim::ProbeSighting refusals = world_.SightingOf("server.space.write_refused");
  const bool was_low = std::exchange(was_space_low_, cluster_.low_space().IsSpaceLow());
  if (std::exchange(space_refusals_, refusals.count) == refusals.count || was_low || was_space_low_) return;
  cluster_.Break("unavailable",
                 world_.NameOf(refusals.where) + " refused a write for lack of space, but no disk was short of it",
                 "no-space");
}

}  // namespace orrery::faults
