#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "faults/campaign/history/history.h"
#include "faults/campaign/report/escape.h"
#include "faults/campaign/report/html_page.h"
#include "faults/run/count_text.h"

namespace orrery::faults {
namespace {

/// The page shows the latest so many.
constexpr size_t kChartCommitsMax = 400;
constexpr size_t kListedRunsMax = 30;

/// The chart's plot, in the units of its view box.
constexpr double kPlotLeft = 56;
constexpr double kPlotWidth = 1000;
constexpr double kPlotTop = 8;
constexpr double kPlotHeight = 72;
constexpr double kPlotBottom = kPlotTop + kPlotHeight;

/// Consecutive runs of one commit: a column of the charts.
struct CommitColumn {
  size_t first_run = 0;
  size_t last_run = 0;
  uint64_t seeds = 0;
};

std::vector<CommitColumn> ColumnsOf(const std::vector<RunRecord>& runs) {
  std::vector<CommitColumn> columns;
  for (size_t i = 0; i < runs.size(); ++i) {
    if (i == 0 || runs[i].commit != runs[i - 1].commit) columns.push_back({.first_run = i});
    columns.back().last_run = i;
    columns.back().seeds += runs[i].SeedsOf();
  }
  if (columns.size() > kChartCommitsMax) columns.erase(columns.begin(), columns.end() - kChartCommitsMax);
  return columns;
}

std::string PercentText(double rate) {
  const double percent = 100 * rate;
  const int decimals = percent <= 0 ? 0 : std::clamp(1 - static_cast<int>(std::floor(std::log10(percent))), 0, 6);
  return fmt::format("{:.{}f} %", percent, decimals);
}

std::string DateOfRun(const RunRecord& run) {
  return run.label.substr(0, run.label.find(' '));
}

std::string SightingHtml(const RunRecord& run) {
  return fmt::format("{} <code>{}</code>", Escape(DateOfRun(run)), Escape(run.commit));
}

/// One failure's rate and state by commit.
class RateChart {
 public:
  RateChart(const std::vector<RunRecord>& runs, const std::vector<CommitColumn>& columns, const TrackedFailure& failure)
      : runs_(runs), columns_(columns), failure_(failure), step_(kPlotWidth / static_cast<double>(columns.size())) {
    for (size_t i = 0; i < columns.size(); ++i) {
      if (columns[i].last_run < failure.first_run || columns[i].first_run > failure.last_run) continue;
      uint64_t failed = 0;
      for (size_t run = columns[i].first_run; run <= columns[i].last_run; ++run) {
        failed += runs[run].FailedSeeds(failure.signature);
      }
      if (failed == 0) continue;
      bars_.push_back({.column = i, .failed = failed, .seeds = std::max(failed, columns[i].seeds)});
      top_rate_ = std::max(top_rate_, bars_.back().rate());
    }
  }

  std::string Html() const {
    std::string rows;
    for (const Bar& bar : bars_) {
      const RunRecord& run = runs_[columns_[bar.column].first_run];
      rows += HtmlNumberRow(
          {run.commit, DateOfRun(run), std::to_string(bar.failed), std::to_string(bar.seeds), PercentText(bar.rate())},
          "td");
    }
    return fmt::format(
        "<svg class=\"chart\" viewBox=\"0 0 1064 128\" role=\"img\" aria-label=\"The rate and state of {} by "
        "commit\">\n"
        "{}{}{}</svg>\n<details><summary>The commits at which fresh seeds "
        "failed</summary><table>\n{}{}</table></details>\n",
        failure_.id, Axes(), Bars(), States(),
        HtmlNumberRow({"Commit", "First tested", "Failed", "Seeds", "Rate"}, "th"), rows);
  }

 private:
  struct Bar {
    size_t column = 0;
    uint64_t failed = 0;
    uint64_t seeds = 0;

    double rate() const { return static_cast<double>(failed) / static_cast<double>(seeds); }
  };

  double LeftOf(size_t column) const { return kPlotLeft + step_ * static_cast<double>(column); }

  std::string Axes() const {
    constexpr size_t kLabelsMax = 8;
    std::string svg;
    for (const double share : {0.0, 1.0}) {
      const double y = kPlotBottom - share * kPlotHeight;
      svg += fmt::format(
          R"(<line x1="{0}" x2="{1}" y1="{2}" y2="{2}"/><text x="{3}" y="{4}" text-anchor="end">{5}</text>)", kPlotLeft,
          kPlotLeft + kPlotWidth, y, kPlotLeft - 6, y + 4, PercentText(share * top_rate_));
    }
    const size_t every = (columns_.size() + kLabelsMax - 1) / kLabelsMax;
    // Counted from the end, so that the latest commit has a label.
    for (size_t i = (columns_.size() - 1) % every; i < columns_.size(); i += every) {
      const RunRecord& run = runs_[columns_[i].first_run];
      const double x = std::clamp(LeftOf(i) + step_ / 2, kPlotLeft, kPlotLeft + kPlotWidth - 36);
      svg += fmt::format(
          R"(<text x="{0:.1f}" y="110" text-anchor="middle">{1}</text><text x="{0:.1f}" y="123" text-anchor="middle">{2}</text>)",
          x, Escape(run.commit.substr(0, 12)), Escape(DateOfRun(run)));
    }
    return svg + "\n";
  }

  std::string Bars() const {
    const double width = std::min(step_ * 0.8, 40.0);
    std::string svg;
    for (const Bar& bar : bars_) {
      const double height = std::max(kPlotHeight * bar.rate() / top_rate_, 1.5);
      svg += fmt::format(
          "<rect class=\"rate\" x=\"{:.1f}\" y=\"{:.1f}\" width=\"{:.1f}\" height=\"{:.1f}\"><title>{}: {} of "
          "{}</title></rect>\n",
          LeftOf(bar.column) + (step_ - width) / 2, kPlotBottom - height, width, height,
          Escape(runs_[columns_[bar.column].first_run].commit), bar.failed, CountText(bar.seeds, "seed"));
    }
    return svg;
  }

  /// A strip below the bars. The runs of a commit share its column.
  std::string States() const {
    std::string svg;
    const size_t first = std::max(failure_.first_run, columns_.front().first_run);
    const auto state_at = [&](size_t run) { return failure_.states[run - failure_.first_run]; };
    for (size_t begin = first, end = first; begin < runs_.size(); begin = end) {
      while (end < runs_.size() && state_at(end) == state_at(begin)) ++end;
      svg += fmt::format(
          "<rect class=\"{0}\" x=\"{1:.1f}\" y=\"86\" width=\"{2:.1f}\" height=\"9\"><title>{0} from "
          "{3}</title></rect>\n",
          FailureStateName(state_at(begin)), LeftOfRun(begin), LeftOfRun(end) - LeftOfRun(begin),
          Escape(runs_[begin].label));
    }
    return svg;
  }

  double LeftOfRun(size_t run) const {
    const auto column = std::partition_point(columns_.begin(), columns_.end(),
                                             [&](const CommitColumn& one) { return one.last_run < run; });
    const double left = LeftOf(static_cast<size_t>(column - columns_.begin()));
    if (column == columns_.end()) return left;
    return left + step_ * static_cast<double>(run - column->first_run) /
                      static_cast<double>(column->last_run + 1 - column->first_run);
  }

  const std::vector<RunRecord>& runs_;
  const std::vector<CommitColumn>& columns_;
  const TrackedFailure& failure_;
  double step_;
  std::vector<Bar> bars_;
  double top_rate_ = 0;
};

std::string FailureTable(const std::vector<RunRecord>& runs, const std::vector<TrackedFailure>& failures) {
  if (failures.empty()) return HtmlList({}, "No run has had a failure.");
  std::string html =
      "<table>\n<tr><th>State</th><th>Id</th><th>Signature</th><th>First seen</th><th>Last seen</th></tr>\n";
  for (const TrackedFailure& failure : failures) {
    html += fmt::format(
        "<tr><td class=\"nowrap\">{0}{1}</td><td><a class=\"mono\" href=\"#{2}\">{2}</a></td><td class=\"key\">{3}</td>"
        "<td class=\"nowrap\">{4}</td><td class=\"nowrap\">{5}</td></tr>\n",
        HtmlBadge(failure.state()),
        runs.back().excuses.contains(failure.signature) ? " <span class=\"badge\">excused</span>" : "", failure.id,
        Escape(failure.signature), SightingHtml(runs[failure.first_run]), SightingHtml(runs[failure.last_run]));
  }
  return html + "</table>\n";
}

std::string FailureDetails(const CampaignHistory& history, const std::vector<CommitColumn>& columns,
                           const TrackedFailure& failure) {
  const std::vector<RunRecord>& runs = history.runs();
  std::string html =
      fmt::format("<article class=\"failure deferred\" id=\"{0}\"><h3>{1} <code>{0}</code> {2}</h3>\n<p>{3}</p>\n",
                  failure.id, HtmlBadge(failure.state()), Escape(failure.signature), Escape(failure.evidence));
  if (const auto excuse = runs.back().excuses.find(failure.signature); excuse != runs.back().excuses.end()) {
    html += fmt::format("<p>{}</p>\n", Escape(excuse->second));
  }
  html += RateChart(runs, columns, failure).Html();
  if (failure.examples.empty()) return html + HtmlList({}, "A ledger counted it, and kept no seed.") + "</article>\n";
  const FailureExample& best = failure.examples.front();
  std::string commands = fmt::format("# Found by run {}, on {}\n{}\n", best.run, ToString(best.build), best.command);
  if (failure.needs_one_run())
    commands += fmt::format("orrery-sim replay {} --history .  # In the folder of this page\n", failure.id);
  for (const FailureExample& example : failure.examples) {
    if (example.has_capsule())
      commands += fmt::format("# Capsule: {}\n", CampaignHistory::CapsuleOf(failure.signature, example));
  }
  return html +
         fmt::format("<details{}><summary>What happened, and how to repeat it</summary>\n{}{}</details></article>\n",
                     failure.state() == FailureState::kOpen ? " open" : "", HtmlBlock(history.ReadStory(failure)),
                     HtmlBlock(commands));
}

std::string RunTable(const std::vector<RunRecord>& runs) {
  std::string html =
      "<table>\n" + HtmlNumberRow({"Run", "Date", "Commit", "Seeds", "Failed", "Replayed", "Verdict"}, "th");
  for (size_t age = 0; age < std::min(runs.size(), kListedRunsMax); ++age) {
    const RunRecord& run = runs[runs.size() - 1 - age];
    uint64_t failed = 0;
    for (const auto& [signature, failure] : run.failures) failed += run.FailedSeeds(signature);
    const bool of_ledger = run.name.empty();
    const std::string verdict(of_ledger ? "not recorded" : sim::ExitCodeName(static_cast<sim::ExitCode>(run.verdict)));
    html += HtmlNumberRow(
        {of_ledger ? "(from the ledger)" : run.name, DateOfRun(run), run.commit, std::to_string(run.SeedsOf()),
         std::to_string(failed), std::to_string(run.replays.size()), verdict + (run.complete ? "" : ", incomplete")},
        "td");
  }
  return html + "</table>\n";
}

}  // namespace

std::string HistoryPage(const CampaignHistory& history, const std::vector<TrackedFailure>& failures) {
  const std::vector<RunRecord>& runs = history.runs();
  const std::vector<CommitColumn> columns = ColumnsOf(runs);
  const auto count = [&](FailureState state) {
    return std::count_if(failures.begin(), failures.end(),
                         [&](const TrackedFailure& one) { return one.state() == state; });
  };
  std::string html = HtmlVerdict(static_cast<sim::ExitCode>(runs.back().verdict), runs.back());
  html += fmt::format("<p>That is the verdict of the latest run, {} ({}). The history holds {}, from {} on.</p>\n",
                      Escape(runs.back().name), Escape(runs.back().label), CountText(runs.size(), "run"),
                      Escape(DateOfRun(runs.front())));
  html += HtmlSection(fmt::format("Failures: {} open, {} quiet, {} gone", count(FailureState::kOpen),
                                  count(FailureState::kQuiet), count(FailureState::kGone)),
                      FailureTable(runs, failures));
  html += HtmlSection("What did not run in the latest run", HtmlList(runs.back().gaps, "Everything ran."));
  std::string details = fmt::format(
      "<p class=\"muted\">A bar is the share of all fresh seeds at a commit that had the failure. The strip below is "
      "its "
      "state: {} if a seed or a replay failed, {} if nothing failed but the evidence is thin, or {}.</p>\n",
      HtmlBadge(FailureState::kOpen), HtmlBadge(FailureState::kQuiet), HtmlBadge(FailureState::kGone));
  for (const TrackedFailure& failure : failures) details += FailureDetails(history, columns, failure);
  if (!failures.empty()) html += HtmlSection("Rates by commit", details);
  return HtmlPage("History of campaigns", html + HtmlSection("The latest runs", RunTable(runs)));
}

}  // namespace orrery::faults
