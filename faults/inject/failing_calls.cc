#include "faults/inject/failing_calls.h"

#include <algorithm>

#include "sim/world.h"

namespace orrery::faults {
namespace {

/// One call in so many fails: at first, and at the least.
constexpr uint64_t kFirstFailureOdds = 5;
constexpr uint64_t kLastFailureOdds = 100;
constexpr uint64_t kCallsPerStepOfOdds = 3;

}  // namespace

std::optional<StatusCode> FailingCalls::ErrorAt(const char* site, uint64_t kind, std::span<const StatusCode> codes) {
  const sim::Choices& choices = world_.choices();
  const auto [place, is_new] = sites_.try_emplace(site);
  Site& state = place->second;
  if (is_new) state.is_active = choices.BuggifyActive(site);
  if (!state.is_active) return std::nullopt;
  const uint64_t earlier = state.calls[kind]++;
  Random draw(choices.Word(sim::ChoiceStream::kBuggify, HashCombine(Hash64(site), kind), earlier));
  if (draw.Below(std::min(kFirstFailureOdds + earlier / kCallsPerStepOfOdds, kLastFailureOdds)) != 0) {
    return std::nullopt;
  }
  world_.probes().Hit(site);
  return codes[draw.Below(codes.size())];
}

}  // namespace orrery::faults
