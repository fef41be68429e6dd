#include <fmt/core.h>

#include "faults/campaign/report/escape.h"
#include "faults/campaign/report/summary.h"
#include "faults/run/count_text.h"

namespace orrery::faults {
namespace {

constexpr size_t kNamedMax = 24;

std::string ScenarioTable(const CampaignSummary& summary) {
  std::string text = fmt::format("{:16} {:>7} {:>8} {:>8} {:>9} {:>7} {:>14}\n", "scenario", "seeds", "failures",
                                 "no result", "run twice", "CPU s", "seeds/CPU-min");
  for (const auto& [name, totals] : summary.scenarios) {
    text += fmt::format("{:16} {:>7} {:>8} {:>8} {:>9} {:>7.0f} {:>14.1f}\n", name, totals.seeds, totals.failures,
                        totals.without_result, totals.run_twice, totals.spent_seconds, totals.SeedsPerCpuMinute());
  }
  return text;
}

/// The lines that repeat a failure, besides those of its fresh seeds.
std::string ReplayLines(const CampaignSummary& summary, const TrackedFailure& failure) {
  std::string text;
  for (const std::string& command : FailedReplayCommands(summary, failure)) text += PlainLines(command, "  ");
  return text + PlainLines(ReplayByIdLine(summary, failure), "  ");
}

std::string GroupLines(const CampaignSummary& summary, const FailureGroup& group) {
  const TrackedFailure& failure = *FindFailure(summary.failures, group.signature);
  std::string text = PlainLines(fmt::format("{} x {} ({}), id {}", group.seeds.size(), group.signature,
                                            StandingOf(summary, failure), failure.id));
  for (const FailureKind& kind : group.kinds) {
    const SeedResult& cheapest = summary.results[kind.seeds.front()];
    if (!kind.kinds.empty())
      text += fmt::format("  {} shrunk to: {}\n", CountText(kind.seeds.size(), "seed"), kind.kinds);
    text += PlainLines(CommandFor(summary.setup, cheapest, kind.capsule), "  ");
    if (!kind.recording.empty()) text += PlainLines(CommandFor(summary.setup, cheapest, kind.recording), "  ");
    if (!kind.output.empty()) text += PlainLines("Its output is in " + kind.output, "  ");
  }
  return text + ReplayLines(summary, failure);
}

std::string FailureLines(const CampaignSummary& summary) {
  std::string text;
  for (const FailureGroup& group : summary.groups) text += GroupLines(summary, group);
  for (const TrackedFailure* failure : FailuresWithoutSeeds(summary)) {
    const bool open = failure->state() == FailureState::kOpen;
    text += PlainLines(fmt::format("{}: {}{}, id {}", FailureStateName(failure->state()), failure->signature,
                                   open ? " (" + StandingOf(summary, *failure) + ")" : "", failure->id));
    text += PlainLines(failure->evidence, "  ") + (open ? ReplayLines(summary, *failure) : "");
  }
  for (const std::string& reason : summary.blindness) text += PlainLines("RED: " + reason);
  return text.empty() ? "Failures: none.\n" : "Failures:\n" + text;
}

std::string GapLines(const CampaignSummary& summary) {
  std::string text = summary.run.gaps.empty() ? "Did not run: nothing.\n" : "Did not run:\n";
  for (const std::string& gap : summary.run.gaps) text += PlainLines(gap, "  ");
  for (const std::string& note : summary.notes) text += PlainLines("Note: " + note);
  return text;
}

std::string Names(const CampaignSummary& summary, const std::string& prefix, std::string_view title) {
  std::string names;
  size_t count = 0;
  for (const std::string& name : summary.never_seen) {
    if (!name.starts_with(prefix)) continue;
    names += " " + name.substr(prefix.size());
    ++count;
  }
  if (count == 0) return {};
  return fmt::format("{}: {}{}\n", title, count, count <= kNamedMax ? " -" + names : " (report.html names them)");
}

}  // namespace

std::string ToText(const CampaignSummary& summary) {
  const std::string verdict =
      fmt::format("verdict: {} ({})\n", sim::ExitCodeName(summary.verdict), static_cast<int>(summary.verdict));
  std::string text = fmt::format("{}{}\n{}\n{}\n{}\n", verdict, VerdictSentence(summary.verdict, summary.run),
                                 PlainLines(ExtentSentence(summary)), FailureLines(summary), GapLines(summary));
  text += ScenarioTable(summary) + ThroughputText(summary) + "\n";
  if (const std::string shares = ToString(summary.judged); !shares.empty()) text += shares + "\n";
  if (!summary.canaries.empty()) text += CanariesText(summary) + "\n";
  if (summary.setup.command.empty()) text += SweepsText(summary) + "\n" + MatrixText(summary.matrix);
  text += Names(summary, "probe ", "probes never hit");
  text += Names(summary, "plan ", "faults never started");
  text += Names(summary, "fault ", "faults that never happened");
  return text + verdict;  // Again for a terminal, and for scripts that read the last line.
}

}  // namespace orrery::faults
