#include "faults/invariants/unknown_law.h"

#include <fmt/core.h>

namespace orrery::faults {
namespace {

double Seconds(Duration span) {
  return static_cast<double>(span.count()) / 1e9;
}

}  // namespace

std::optional<UnknownLaw::Needless> UnknownLaw::OnUnknown(const Write& write, const Sight& ended) {
  const Duration took = ended.clock - write.begun.clock;
  if (ended.left == write.begun.left && !ended.waits && ended.timeouts == write.begun.timeouts) {
    return Needless{"unsent", fmt::format("after {:.3f} s, in which no message left its process", Seconds(took))};
  }
  if (took < write.timeout && ended.forgotten == write.begun.forgotten) {
    return Needless{"early", fmt::format("after {:.3f} of {:.3f} s", Seconds(took), Seconds(write.timeout))};
  }
  return std::nullopt;
}

}  // namespace orrery::faults
