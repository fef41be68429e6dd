#include "faults/campaign/report/html_page.h"

#include <fmt/core.h>

#include "faults/campaign/report/escape.h"
#include "faults/campaign/report/summary.h"
#include "server/web/style.h"

namespace orrery::faults {
namespace {

constexpr std::string_view kCampaignStyle = R"(
main { display: grid; grid-template-columns: minmax(0, 1fr); gap: 14px; max-width: 1100px; margin: 0 auto; padding: 20px 16px; }
section { overflow-x: auto; }
section > h2 { margin-bottom: 8px; }
h3 { margin-top: 8px; font-size: 14px; overflow-wrap: anywhere; }
p, ul, dl.facts { margin: 6px 0; overflow-wrap: anywhere; }
pre { max-height: 22em; margin: 6px 0; padding: 8px 10px; overflow: auto; border-radius: var(--radius);
  background: var(--surface-2); white-space: pre-wrap; overflow-wrap: anywhere; unicode-bidi: isolate; }
.failure + .failure { margin-top: 14px; padding-top: 6px; border-top: 1px solid var(--border); }
.deferred { content-visibility: auto; contain-intrinsic-size: auto 380px; }
.nowrap { white-space: nowrap; }
.matrix { width: auto; font-size: 12px; }
.matrix td, .matrix th { padding: 0 4px; border: 1px solid var(--border); vertical-align: bottom; }
.matrix span { writing-mode: vertical-rl; }
.matrix .n { text-align: right; }
.matrix .gap { background: var(--bad-bg); }
.chart { display: block; width: 100%; min-width: 640px; margin: 6px 0; }
.chart text { fill: var(--muted); font: 11px var(--sans); }
.chart line { stroke: var(--border); }
.chart .rate { fill: var(--accent); }
.chart .open { fill: var(--bad); }
.chart .quiet { fill: #e0a100; }
.chart .gone { fill: var(--ok); }
)";

}  // namespace

std::string HtmlPage(std::string_view title, std::string_view body_html) {
  return fmt::format(
      "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
      "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
      "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
      "<title>{0}</title>\n<style>{1}{2}</style></head><body><main>\n<h1>{0}</h1>\n{3}</main></body></html>\n",
      Escape(title), kWebStyle, kCampaignStyle, body_html);
}

std::string HtmlSection(std::string_view heading, std::string_view body_html) {
  return fmt::format("<section class=\"panel\"><h2>{}</h2>\n{}</section>\n", Escape(heading), body_html);
}

std::string HtmlVerdict(sim::ExitCode verdict, const RunRecord& run) {
  const std::string_view not_ok = verdict == sim::ExitCode::kUndecided ? "warn" : "bad";
  return fmt::format("<div class=\"banner {}\"><b>Verdict: {} ({}).</b> {}</div>\n",
                     verdict == sim::ExitCode::kOk ? "ok" : not_ok, sim::ExitCodeName(verdict),
                     static_cast<int>(verdict), VerdictSentence(verdict, run));
}

std::string HtmlBadge(FailureState state) {
  const std::string_view not_open = state == FailureState::kQuiet ? "warn" : "ok";
  return fmt::format("<span class=\"badge {}\">{}</span>", state == FailureState::kOpen ? "bad" : not_open,
                     FailureStateName(state));
}

std::string HtmlBlock(std::string_view text) {
  return text.empty() ? "" : "<pre>" + Escape(text) + "</pre>\n";
}

std::string HtmlList(const std::vector<std::string>& items, std::string_view otherwise) {
  if (items.empty()) return otherwise.empty() ? "" : "<p class=\"muted\">" + Escape(otherwise) + "</p>\n";
  std::string html = "<ul>\n";
  for (const std::string& item : items) html += fmt::format("<li>{}</li>\n", Escape(item));
  return html + "</ul>\n";
}

std::string HtmlNumberRow(const std::vector<std::string>& cells, std::string_view tag) {
  std::string row = "<tr>";
  for (size_t i = 0; i < cells.size(); ++i) {
    row += fmt::format("<{0}{1}>{2}</{0}>", tag, i == 0 ? "" : " class=\"number\"", Escape(cells[i]));
  }
  return row + "</tr>\n";
}

}  // namespace orrery::faults
