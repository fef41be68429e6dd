#include "faults/inject/procedure_watch.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "runtime/base/parse_digits.h"

namespace orrery::faults {
namespace {

constexpr std::string_view kStepFeature = "faults.crashes.at_step.";
constexpr Duration kProcedureSpanMax = seconds(2);
/// A procedure that only appends to the Raft log and syncs it has this many steps.
constexpr uint64_t kRoutineInARowMax = 8;

}  // namespace

Result<CrashStep> ParseCrashStep(std::string_view text) {
  const size_t colon = text.rfind(':');
  const auto number = colon == std::string_view::npos ? std::nullopt : ParseDigits<uint64_t>(text.substr(colon + 1));
  if (!number || *number > CrashStep::kNumberMax) {
    return Status(StatusCode::kInvalidArgument,
                  fmt::format("\"{}\" is not PROBE:STEP with a step from 0 to {}", text, CrashStep::kNumberMax));
  }
  const std::string_view probe = text.substr(0, colon);
  if (std::ranges::binary_search(sim::AllProbeNames(), probe)) return CrashStep{std::string(probe), *number};
  return Status(StatusCode::kInvalidArgument, fmt::format("there is no probe \"{}\"", probe));
}

void PinCrashStep(const CrashStep& step, sim::ChoiceOptions& choices) {
  choices.buggify_sites.emplace(fmt::format("{}{}:{}", kStepFeature, step.probe, step.number), true);
}

ProcedureWatch::ProcedureWatch(const sim::World& world) : world_(world) {
  for (const auto& [site, is_active] : world.choices().options().buggify_sites) {
    if (!is_active || !site.starts_with(kStepFeature)) continue;
    // A capsule may name a probe that has left the sources. It is never hit, so nothing crashes.
    if (auto step = ParseCrashStep(site.substr(kStepFeature.size())); step.ok()) wanted_ = *std::move(step);
  }
}

void ProcedureWatch::IgnoreEarlierHits() {
  if (wanted_) hits_ = world_.SightingOf(wanted_->probe).count;
}

bool ProcedureWatch::IsPinnedStep(NodeId node, bool is_routine) {
  if (!wanted_) return false;
  if (!store_.valid()) {
    const sim::ProbeSighting sighting = world_.SightingOf(wanted_->probe);
    if (std::exchange(hits_, sighting.count) == sighting.count || IsClientNode(sighting.where)) return false;
    store_ = sighting.where;
    began_ = world_.Now();
  }
  if (node != store_ || HasEnded()) return false;
  routine_in_a_row_ = is_routine ? routine_in_a_row_ + 1 : 0;
  steps_.push_back(world_.fingerprint().ToString());
  return steps_.size() == wanted_->number;
}

bool ProcedureWatch::HasEnded() const {
  return steps_.size() == (wanted_->number == 0 ? CrashStep::kNumberMax : wanted_->number) ||
         routine_in_a_row_ == kRoutineInARowMax || world_.Now() - began_ > kProcedureSpanMax;
}

}  // namespace orrery::faults
