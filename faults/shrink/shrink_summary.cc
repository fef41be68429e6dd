#include "faults/shrink/shrink_summary.h"

#include <fmt/core.h>

#include <algorithm>

namespace orrery::faults {
namespace {

/// Calming a stream clears its salt, which is no reseeding.
bool IsReseeded(const sim::ChoiceOptions& before, const sim::ChoiceOptions& after) {
  for (size_t stream = 0; stream < after.salts.size(); ++stream) {
    if (!after.calm[stream] && after.salts[stream] != before.salts[stream]) return true;
  }
  return after.seed != before.seed;
}

std::string ShapeText(const Capsule& capsule) {
  return fmt::format("workloads {}, clients {}, stores {}, {:.2f} s, seed {}", capsule.workloads.size(),
                     capsule.client_count(), capsule.cluster.stores + capsule.cluster.spares,
                     std::chrono::duration<double>(capsule.safety).count(), capsule.choices.seed);
}

}  // namespace

void ShrinkSummary::Add(std::string_view pass, const Capsule& best) {
  if (FormatCapsule(best) == FormatCapsule(best_)) return;
  auto row = std::ranges::find(passes_, pass, &Pass::name);
  if (row == passes_.end()) row = passes_.insert(row, {.name = std::string(pass)});
  ++row->steps;
  row->reseeded += IsReseeded(best_.choices, best.choices) ? 1 : 0;
  row->faults += std::ssize(best_.faults) - std::ssize(best.faults);
  row->operations += static_cast<int64_t>(best_.operation_count()) - static_cast<int64_t>(best.operation_count());
  best_ = best;
}

std::string ShrinkSummary::Text() const {
  if (passes_.empty()) return "What was done: no smaller run failed in the same way\n";
  std::string text = fmt::format("What was done:\n  from {}\n  to   {}\n", ShapeText(start_), ShapeText(best_));
  constexpr std::string_view kRow = "  {:<24}{:>6}{:>10}{:>8}{:>12}\n";
  text += fmt::format(kRow, "pass", "steps", "reseeded", "faults", "operations");
  for (const Pass& pass : passes_) {
    text += fmt::format(kRow, pass.name, pass.steps, pass.reseeded, -pass.faults, -pass.operations);
  }
  return text;
}

}  // namespace orrery::faults
