#include "faults/state/state_rules.h"

#include <fmt/core.h>

#include <algorithm>

#include "faults/trace/key_text.h"

namespace orrery::faults {

void StateRules::Derived(const char* item, uint64_t kept, uint64_t recomputed) const {
  if (kept == recomputed) return;
  Report("state-derived", item, fmt::format("is {}, but a recomputation gives {}", kept, recomputed));
}

void StateRules::Held(const char* item, uint64_t amount, uint64_t holders) const {
  if (amount == 0 || holders > 0) return;
  Report("state-held", item, fmt::format("is {}, but nothing is in progress that could release it", amount));
}

void StateRules::HeldExactly(const char* item, uint64_t taken, uint64_t shares) const {
  if (taken != shares) Report("state-held", item, fmt::format("is {}, but its holders have {}", taken, shares));
}

void StateRules::ClaimedAtMost(const char* item, uint64_t value, uint64_t bound) const {
  if (value > bound) Report("state-claimed", item, fmt::format("is {}, but may be at most {}", value, bound));
}

void StateRules::ClaimedAtLeast(const char* item, uint64_t value, uint64_t bound) const {
  if (value < bound) Report("state-claimed", item, fmt::format("is {}, but must be at least {}", value, bound));
}

void StateRules::Monotonic(const char* item, uint64_t value, uint64_t& last) const {
  if (value < last) Report("state-monotonic", item, fmt::format("falls from {} to {}", last, value));
  last = value;
}

void StateRules::Monotonic(const char* item, ByteView begin, ByteView end, const StateMark& mark,
                           Watermarks& marks) const {
  marks.Update(begin, end, [&](ByteView key, StateMark& latest) {
    const bool is_later = mark.position >= latest.position;
    const StateMark& before = is_later ? latest : mark;
    const StateMark& after = is_later ? mark : latest;
    if (after.value < before.value) {
      Report("state-monotonic", item,
             fmt::format("falls from {} at position {}.{} to {} at {}.{}, for the keys from {}", before.value,
                         before.position.epoch, before.position.step, after.value, after.position.epoch,
                         after.position.step, TracedBorder(key, "the start")));
    }
    if (is_later) latest = mark;
  });
}

void StateRules::Follows(const char* item, uint64_t value, uint64_t target, Duration now, StateLag& lag,
                         Duration limit) const {
  if (value >= std::min(lag.target, target)) {
    lag = {.target = target, .since = now};
  } else if (now - lag.since > limit) {
    Report("state-stalled", item,
           fmt::format("is {}, but has been due to reach {} for {} s without faults", value,
                       std::min(lag.target, target), (now - lag.since) / seconds(1)));
  }
}

void StateRules::Recovered(LogIndex index, uint64_t digest) {
  const auto& [first, first_store] = digests_.try_emplace({region_, index}, digest, store_).first->second;
  if (first == digest) return;
  report_("replica-divergence",
          fmt::format("region {} index {}: the state beside the rows, such as that of retries, garbage collection or a "
                      "merge, has hash {:016x} at store {}, but had {:016x} at store {}",
                      region_.value(), index.value(), digest, store_.value(), first, first_store.value()),
          "beside-data");
}

void StateRules::Report(const char* invariant, const char* item, const std::string& words) const {
  const std::string region = region_.valid() ? fmt::format(", region {}", region_.value()) : "";
  report_(invariant, fmt::format("store {}{}: {} {}", store_.value(), region, item, words), item);
}

}  // namespace orrery::faults
