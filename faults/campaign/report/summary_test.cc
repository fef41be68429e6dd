#include "faults/campaign/report/summary.h"

#include <doctest/doctest.h>

#include <pugixml.hpp>

#include "faults/campaign/progress.h"
#include "faults/campaign/report/escape.h"

namespace orrery::faults {
namespace {

SeedResult Passed(uint64_t seed) {
  return {.scenario = "s", .seed = seed, .outcome = "ok", .signature = "ok", .cpu_seconds = 2};
}

SeedResult Failed(uint64_t seed, int exit_code, const std::string& signature, const std::string& words = "w") {
  return {.scenario = "s",
          .seed = seed,
          .exit_code = exit_code,
          .outcome = "lost-write",
          .words = words,
          .signature = signature,
          .confirmed = true,
          .cpu_seconds = 1};
}

/// A campaign on one machine that ran to its end.
CampaignSummary Begun(std::vector<SeedResult> results) {
  CampaignSummary summary;
  summary.setup.label = "2026-11-21 <abc>";
  summary.shards = {{.ending = ShardEnding::kFinished}};
  summary.today = 20261121;
  for (SeedResult& result : results) AddResult(summary, std::move(result));
  return summary;
}

CampaignSummary Finished(std::vector<SeedResult> results, std::vector<KnownFailure> known = {}) {
  CampaignSummary summary = Begun(std::move(results));
  summary.known = std::move(known);
  FinishSummary(summary, {"probe p", "plan kill"});
  return summary;
}

TEST_CASE("Verdict: the gravest failure; none and nothing blind is ok; nothing run is undecided") {
  CHECK(Finished({Passed(1)}).verdict == sim::ExitCode::kOk);
  CHECK(Finished({Passed(1), Failed(2, 12, "a"), Failed(3, 10, "b"), Failed(4, 11, "c")}).verdict ==
        sim::ExitCode::kSafety);
  CHECK(Finished({}).verdict == sim::ExitCode::kUndecided);
}

TEST_CASE("Verdict: a known failure is excused until its day; from then on it is red, even unseen") {
  const KnownFailure current{.signature = "a", .reason = "r", .expires = 20261122};
  const KnownFailure expired{.signature = "a", .reason = "r", .expires = 20261121};
  CHECK(Finished({Failed(1, 10, "a")}, {current}).verdict == sim::ExitCode::kOk);
  CHECK(Finished({Failed(1, 10, "a"), Failed(2, 11, "b")}, {current}).verdict == sim::ExitCode::kLiveness);
  CHECK(Finished({Failed(1, 10, "a")}, {expired}).verdict == sim::ExitCode::kSafety);
  CHECK(Finished({Passed(1)}, {expired}).verdict == sim::ExitCode::kHarness);
  CHECK(Finished({Passed(1)}, {current}).verdict == sim::ExitCode::kOk);
}

TEST_CASE("Verdict: a canary that passes, a silence, an interruption are not green") {
  CampaignSummary blind = Begun({Passed(1)});
  blind.canaries = {{.result = {.scenario = "canary", .seed = 4, .outcome = "ok"}, .caught = false}};
  FinishSummary(blind, {});
  CHECK(blind.verdict == sim::ExitCode::kHarness);
  REQUIRE(blind.blindness.size() == 1);
  CHECK(blind.blindness[0] == "canary canary seed 4 was not caught: exit 0 ok");
  CampaignSummary silent = Begun({Passed(1)});
  silent.run.silent = {{.name = "probe p", .expected = 7.5}};
  FinishSummary(silent, {});
  CHECK(silent.verdict == sim::ExitCode::kHarness);
  CampaignSummary interrupted = Begun({Passed(1)});
  interrupted.shards[0].ending = ShardEnding::kInterrupted;
  FinishSummary(interrupted, {});
  CHECK(interrupted.verdict == sim::ExitCode::kUndecided);
}

TEST_CASE("Verdict: a scenario without a seed is named, and changes no verdict") {
  for (const SummaryScope scope : {SummaryScope::kPlain, SummaryScope::kShard, SummaryScope::kMerged}) {
    CampaignSummary summary = Begun({Passed(1)});
    summary.scope = scope;
    summary.setup.scenarios = {"s", "idle"};
    FinishSummary(summary, {});
    CHECK(summary.run.gaps == std::vector<std::string>{"1 of 2 scenarios had no finished seed: idle."});
    CHECK(summary.verdict == sim::ExitCode::kOk);
  }
}

TEST_CASE("Verdict: a pass needs work under faults, and from every scenario with twenty seeds") {
  std::vector<SeedResult> results = {Passed(0)};
  results[0].exercised = false;
  const CampaignSummary idle = Finished(results);
  CHECK(idle.verdict == sim::ExitCode::kUndecided);
  CHECK_FALSE(idle.run.complete);
  CHECK(idle.run.gaps.at(0).starts_with("No seed of s did work under faults"));
  results.push_back(Passed(1));
  results[1].scenario = "busy";
  for (uint64_t seed = 1; seed < 20; ++seed) {
    CHECK(Finished(results).verdict == sim::ExitCode::kOk);
    results.push_back(results[0]);
  }
  CHECK(Finished(results).verdict == sim::ExitCode::kUndecided);
}

TEST_CASE("Verdict: a known failure of release 0.4.0 excuses its finer signatures, with a warning") {
  const std::string coarse = "node_crashed/Segmentation fault";
  const auto summary_with = [&](const std::string& known) {
    return Finished({Failed(1, 12, coarse + " @ F")}, {{.signature = known, .reason = "r", .expires = 20270101}});
  };
  CHECK(summary_with(coarse).verdict == sim::ExitCode::kOk);
  CHECK(summary_with(coarse).notes.at(0).find("release 0.4.0") != std::string::npos);
  CHECK(summary_with(coarse + " @ F").notes.empty());
  CHECK(summary_with(coarse + " @ G").verdict == sim::ExitCode::kNodeCrashed);
}

TEST_CASE("Verdict: a failure outranks a missing shard") {
  CampaignSummary summary = Begun({Failed(1, 11, "a")});
  summary.scope = SummaryScope::kMerged;
  summary.setup.shard_count = 3;
  FinishSummary(summary, {});
  CHECK(summary.verdict == sim::ExitCode::kLiveness);
  CHECK(summary.run.gaps == std::vector<std::string>{"2 of 3 shards are missing: number 1, 2."});
  CHECK_FALSE(summary.run.complete);
}

TEST_CASE("Verdict: a replay that fails is excused only by the signature that it shows") {
  const auto verdict = [](const std::string& shown) {
    CampaignSummary summary = Begun({Passed(1)});
    summary.known = {{.signature = "a", .reason = "r", .expires = 20270101}};
    summary.shards[0].replays = {
        {.signature = "a", .outcome = ReplayOutcome::kFailed, .shown = shown, .exit_code = 12}};
    FinishSummary(summary, {});
    return summary.verdict;
  };
  CHECK(verdict("a") == sim::ExitCode::kOk);
  CHECK(verdict("b") == sim::ExitCode::kNodeCrashed);
}

TEST_CASE("Text: the verdict, the failures and what did not run come first, and the verdict also last") {
  const std::string text = ToText(Finished({Passed(1), Failed(2, 10, "a\x1b[2J")}));
  CHECK(text.starts_with("verdict: safety (10)\n"));
  CHECK(text.ends_with("\nverdict: safety (10)\n"));
  CHECK(text.find("\nFailures:\n1 x a") < text.find("\nDid not run: nothing."));
  CHECK(text.find("\nDid not run: nothing.") < text.find("\nscenario "));
  CHECK(text.find('\x1b') == std::string::npos);
}

TEST_CASE("Verdict: a workload that never succeeds fails a campaign, but only one of twenty seeds or more") {
  std::vector<SeedResult> results;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CHECK(Finished(results).blindness.empty());
    results.push_back(Passed(seed));
    results.back().acknowledged_by_workload = {{"bank", 5}, {"etcd", 0}};
  }
  const CampaignSummary summary = Finished(results);
  CHECK(summary.verdict == sim::ExitCode::kHarness);
  CHECK(ToText(summary).find("RED: workload etcd had no operation acknowledged in any of 20 seeds") !=
        std::string::npos);
  results.front().acknowledged_by_workload["etcd"] = 1;
  CHECK(Finished(results).verdict == sim::ExitCode::kOk);
}

TEST_CASE("Totals: seeds that were cut off are told, not counted") {
  SeedResult cut = Failed(3, 15, "undecided/wall-limit");
  cut.outcome = "wall-limit";
  const CampaignSummary summary = Finished({Passed(1), Passed(2), cut});
  const ScenarioTotals& totals = summary.scenarios.at("s");
  CHECK(totals.seeds == 2);
  CHECK(totals.without_result == 1);
  CHECK(totals.failures == 1);
  CHECK(totals.SeedsPerCpuMinute() == doctest::Approx(30));
  CHECK(summary.run.SeedsOf() == 2);
  CHECK(summary.never_seen == std::vector<std::string>{"plan kill", "probe p"});
}

TEST_CASE("Escape: nothing of a text is markup, and every byte is one that XML can hold") {
  CHECK(Escape("<a href=\"x\">&'") == "&lt;a href=&quot;x&quot;&gt;&amp;&#39;");
  CHECK(Escape("a\nb\tc") == "a\nb\tc");
  const std::string replaced = "\xEF\xBF\xBD";
  CHECK(Escape(std::string("a\0b", 3)) == "a" + replaced + "b");
  CHECK(Escape("\x1b[0m") == replaced + "[0m");
  CHECK(Escape("\xff") == replaced);
  CHECK(Escape("\xC3\xA4\xE2\x82\xAC\xF0\x9F\x99\x82") == "\xC3\xA4\xE2\x82\xAC\xF0\x9F\x99\x82");
  CHECK(Escape("\xC3") == replaced);                                // Cut.
  CHECK(Escape("\xC0\xAF") == replaced + replaced);                 // Overlong.
  CHECK(Escape("\xED\xA0\x80") == replaced + replaced + replaced);  // A surrogate.
  CHECK(Escape("\xEF\xBF\xBF") == replaced + replaced + replaced);  // U+FFFF.
}

TEST_CASE("HTML: words of a failure stay words, the line to paste is there, nothing is loaded from outside") {
  const CampaignSummary summary = Finished({Failed(7, 10, "safety/<lost>", "<script>alert(1)</script>"), Passed(1)});
  const std::string html = ToHtml(summary);
  CHECK(html.find("<script") == std::string::npos);
  CHECK(html.find("&lt;script&gt;alert(1)") != std::string::npos);
  CHECK(html.find("safety/&lt;lost&gt;") != std::string::npos);
  CHECK(html.find("orrery-sim run --scenario s --seed 7") != std::string::npos);
  CHECK(html.find("2026-11-21 &lt;abc&gt;") != std::string::npos);
  for (const char* outside : {"http:", "https:", "src=", "@import", "url("}) {
    CAPTURE(outside);
    CHECK(html.find(outside) == std::string::npos);
  }
}

TEST_CASE("JUnit: a case per seed; excused failures are skipped; a blind pipeline fails by itself") {
  const KnownFailure known{.signature = "a", .reason = "<r>", .expires = 20270101};
  CampaignSummary summary = Finished({Passed(1), Failed(2, 10, "a"), Failed(3, 10, "b", "x]]>")}, {known});
  const std::string xml = ToJunit(summary);
  CHECK(xml.find("<testsuite name=\"s\" tests=\"3\" failures=\"1\" errors=\"0\" skipped=\"1\"") != std::string::npos);
  pugi::xml_document document;
  REQUIRE(static_cast<bool>(document.load_string(xml.c_str())));
  CHECK(std::string(document.select_node("//skipped/@message").attribute().value()) == "known: <r>");
  CHECK(xml.find("x]]&gt;") != std::string::npos);
  CHECK(xml.find("<testsuite name=\"pipeline\" tests=\"1\" failures=\"0\"") != std::string::npos);
  summary.blindness = {"canary"};
  CHECK(ToJunit(summary).find("<testsuite name=\"pipeline\" tests=\"1\" failures=\"1\"") != std::string::npos);
}

TEST_CASE("JUnit: bytes that XML cannot hold are replaced, and do not end the text") {
  const std::string xml = ToJunit(Finished({Failed(1, 10, "a\x01", std::string("b\0\xff.", 4))}));
  CHECK(xml.find("message=\"a\uFFFD\"") != std::string::npos);
  CHECK(xml.find(">b\uFFFD\uFFFD.\n") != std::string::npos);
}

TEST_CASE("Commands: a run, two runs that differ, a shrunk run") {
  CHECK(CommandFor({}, Failed(7, 10, "a"), "") == "orrery-sim run --scenario s --seed 7");
  CHECK(CommandFor({}, Failed(7, 13, "a"), "") == "orrery-sim check-determinism --scenario s --seeds 7..7 --tries 50");
  CHECK(CommandFor({}, Failed(7, 10, "a"), "out/a.toml") == "orrery-sim replay out/a.toml");
  CHECK(CommandFor({.load_option = "--load m.so "}, Failed(7, 10, "a"), "") ==
        "orrery-sim --load m.so run --scenario s --seed 7");
  CHECK(CommandFor({.command = {"sh", "-c", "exit $X"}}, Failed(7, 10, "a"), "") ==
        "orrery-sim serve --scenario s --seed 7 -- sh -c 'exit $X'");
}

TEST_CASE("Progress: seeds per second from the beginning") {
  CHECK(ProgressText({.seconds = 125, .seeds = 410, .failures = 2, .running = 2}) ==
        "125 s: 410 seeds, 2 failures, 3.28 seeds/s, 2 running");
  CHECK(ProgressText({}) == "0 s: 0 seeds, 0 failures, 0.00 seeds/s, 0 running");
}

}  // namespace
}  // namespace orrery::faults
