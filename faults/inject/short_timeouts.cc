#include "faults/inject/short_timeouts.h"

#include "sim/world.h"

namespace orrery::faults {
namespace {

/// No period of node code is a multiple of it, so periodic work sees both parts.
constexpr Duration kTimeoutPeriod = milliseconds(1300);
constexpr Duration kShortPartOfPeriod = milliseconds(900);
constexpr uint64_t kTimeoutDoublings = 4;

}  // namespace

Duration ShortTimeouts::DurationAt(const char* site, Duration usual, Duration shortest) {
  if (world_.Now() % kTimeoutPeriod >= kShortPartOfPeriod) return usual;
  const auto [factor, is_new] = factors_.try_emplace(site, 0);
  const sim::Choices& choices = world_.choices();
  if (is_new && choices.BuggifyActive(site)) {
    const uint64_t word = choices.Word(sim::ChoiceStream::kBuggify, Hash64(site), 1);
    factor->second = 1 << sim::Choices::Scale(word, kTimeoutDoublings);
  }
  const Duration value = shortest * factor->second;
  if (factor->second == 0 || value >= usual) return usual;
  world_.probes().Hit(site);
  return value;
}

}  // namespace orrery::faults
