#include <fmt/core.h>

#include <algorithm>
#include <cctype>

#include "faults/campaign/report/escape.h"
#include "faults/campaign/report/html_page.h"
#include "faults/campaign/report/summary.h"
#include "faults/run/count_text.h"

namespace orrery::faults {
namespace {

std::string RelativeUrl(std::string_view file_name) {
  std::string url;
  for (const char c : file_name) {
    const auto byte = static_cast<unsigned char>(c);
    url += std::isalnum(byte) != 0 || c == '-' || c == '.' ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return url;
}

std::string ScenarioTable(const CampaignSummary& summary) {
  std::string text = "<table>\n" + HtmlNumberRow({"scenario", "seeds", "failures", "no result", "run twice",
                                                  "differences", "CPU s", "virtual s", "seeds per CPU-minute"},
                                                 "th");
  for (const auto& [name, totals] : summary.scenarios) {
    text += HtmlNumberRow(
        {name, std::to_string(totals.seeds), std::to_string(totals.failures), std::to_string(totals.without_result),
         std::to_string(totals.run_twice), std::to_string(totals.differences),
         fmt::format("{:.0f}", totals.spent_seconds), fmt::format("{:.0f}", totals.virtual_seconds),
         fmt::format("{:.1f}", totals.SeedsPerCpuMinute())},
        "td");
  }
  return text + "</table>\n";
}

std::string KindPart(const CampaignSummary& summary, const FailureKind& kind) {
  const SeedResult& cheapest = summary.results[kind.seeds.front()];
  std::string text;
  if (!kind.kinds.empty()) {
    text += fmt::format("<p>{} shrunk to: <b>{}</b></p>\n", CountText(kind.seeds.size(), "seed"), Escape(kind.kinds));
  }
  text += HtmlBlock(CommandFor(summary.setup, cheapest, kind.capsule));
  if (!kind.recording.empty()) text += HtmlBlock(CommandFor(summary.setup, cheapest, kind.recording));
  if (!kind.output.empty()) text += fmt::format("<p>Its output is in <code>{}</code>.</p>\n", Escape(kind.output));
  if (!kind.page.empty()) {
    text += fmt::format("<p><a href=\"{}\">View the timeline of this run</a></p>\n", RelativeUrl(kind.page));
  }
  text += HtmlBlock(kind.story.empty() ? cheapest.words : kind.story);
  constexpr size_t kListedMax = 50;
  text += "<details><summary>Seeds</summary><p>";
  for (size_t i = 0; i < std::min(kind.seeds.size(), kListedMax); ++i) {
    const SeedResult& result = summary.results[kind.seeds[i]];
    text +=
        fmt::format("{}{} {} ({:.2f} s)", i == 0 ? "" : ", ", Escape(result.scenario), result.seed, result.cpu_seconds);
  }
  if (kind.seeds.size() > kListedMax) text += fmt::format(" and {} more", kind.seeds.size() - kListedMax);
  return text + "</p></details>\n";
}

/// `seeds_html` describes its fresh seeds, if any failed.
std::string FailurePart(const CampaignSummary& summary, const TrackedFailure& failure, const std::string& seeds_html) {
  const bool open = failure.state() == FailureState::kOpen;
  std::string text = fmt::format("<article class=\"failure\"><h3>{} <code>{}</code> {}{}</h3>\n<p>{}</p>\n",
                                 HtmlBadge(failure.state()), failure.id, Escape(failure.signature),
                                 open ? " <span class=\"badge\">" + StandingOf(summary, failure) + "</span>" : "",
                                 Escape(failure.evidence));
  if (const auto excuse = summary.run.excuses.find(failure.signature); excuse != summary.run.excuses.end()) {
    text += fmt::format("<p>{}</p>\n", Escape(excuse->second));
  }
  text += seeds_html;
  for (const std::string& command : FailedReplayCommands(summary, failure)) text += HtmlBlock(command);
  return text + (open ? HtmlBlock(ReplayByIdLine(summary, failure)) : "") + "</article>\n";
}

std::string GroupPart(const CampaignSummary& summary, const FailureGroup& group) {
  uint64_t confirmed = 0;
  for (const size_t index : group.seeds) confirmed += summary.results[index].confirmed ? 1 : 0;
  std::string text =
      fmt::format("<p>Its exit code is {}. A second run confirmed {} of them.</p>\n", group.exit_code, confirmed);
  if (!summary.setup.command.empty()) text.clear();
  for (const FailureKind& kind : group.kinds) text += KindPart(summary, kind);
  return FailurePart(summary, *FindFailure(summary.failures, group.signature), text);
}

std::string FailuresPart(const CampaignSummary& summary) {
  std::string text;
  for (const FailureGroup& group : summary.groups) text += GroupPart(summary, group);
  for (const TrackedFailure* failure : FailuresWithoutSeeds(summary)) text += FailurePart(summary, *failure, "");
  for (const std::string& reason : summary.blindness)
    text += fmt::format("<p class=\"banner bad\">{}</p>\n", Escape(reason));
  if (text.empty()) text = HtmlList({}, "None.");
  if (summary.earlier.empty()) return text;
  return text +
         HtmlList({}, fmt::format("Compared with {}, the last of which is {}.",
                                  CountText(summary.earlier.size(), "earlier campaign"), summary.earlier.back().label));
}

std::string NeverPart(const CampaignSummary& summary, const std::string& prefix, std::string_view title) {
  std::string names;
  size_t count = 0;
  for (const std::string& name : summary.never_seen) {
    if (!name.starts_with(prefix)) continue;
    names += (count == 0 ? "" : ", ") + Escape(name.substr(prefix.size()));
    ++count;
  }
  return fmt::format("<h3>{}: {}</h3>\n<p>{}</p>\n", title, count, names);
}

}  // namespace

std::string ToHtml(const CampaignSummary& summary) {
  std::string html =
      HtmlVerdict(summary.verdict, summary.run) + fmt::format("<p>{}</p>\n", Escape(ExtentSentence(summary)));
  html += HtmlSection("Failures", FailuresPart(summary));
  html += HtmlSection("What did not run", HtmlList(summary.run.gaps, "Everything ran."));
  if (!summary.notes.empty()) html += HtmlSection("Notes", HtmlList(summary.notes, ""));
  const bool served = !summary.setup.command.empty();
  std::vector<std::string> facts = {ThroughputText(summary), CanariesText(summary),
                                    "shares of the CPU time: " + summary.setup.mix};
  if (!served) facts.push_back(SweepsText(summary));
  html += HtmlSection("Scenarios", ScenarioTable(summary) + HtmlList(facts, ""));
  if (!served) html += HtmlSection("Features against faults", MatrixHtml(summary.matrix));
  html += HtmlSection("Never seen", (served ? "" : NeverPart(summary, "probe ", "Probes never hit")) +
                                        NeverPart(summary, "plan ", "Faults never started") +
                                        NeverPart(summary, "fault ", "Faults that never happened"));
  return HtmlPage("Campaign " + summary.setup.label, html);
}

}  // namespace orrery::faults
