#include <fmt/format.h>

#include <pugixml.hpp>
#include <sstream>

#include "faults/campaign/report/escape.h"
#include "faults/campaign/report/summary.h"

namespace orrery::faults {
namespace {

void SetAttribute(pugi::xml_node node, const char* name, std::string_view value) {
  node.append_attribute(name) = ValidXmlText(value).c_str();
}

pugi::xml_node AddCase(pugi::xml_node suite, std::string_view name, double seconds) {
  pugi::xml_node test = suite.append_child("testcase");
  SetAttribute(test, "classname", suite.attribute("name").value());
  SetAttribute(test, "name", name);
  SetAttribute(test, "time", fmt::format("{:.3f}", seconds));
  return test;
}

pugi::xml_node AddFailure(pugi::xml_node test, std::string_view type, std::string_view message) {
  pugi::xml_node failure = test.append_child("failure");
  SetAttribute(failure, "type", type);
  SetAttribute(failure, "message", message);
  return failure;
}

/// Call once the suite has all its cases.
void SetTotals(pugi::xml_node suite, double seconds) {
  suite.append_attribute("tests") = suite.select_nodes("testcase").size();
  suite.append_attribute("failures") = suite.select_nodes("testcase[failure]").size();
  suite.append_attribute("errors") = 0;
  suite.append_attribute("skipped") = suite.select_nodes("testcase[skipped]").size();
  SetAttribute(suite, "time", fmt::format("{:.3f}", seconds));
}

void AddScenarioSuite(pugi::xml_node suites, const CampaignSummary& summary, const std::string& scenario) {
  const pugi::xml_node suite = suites.append_child("testsuite");
  SetAttribute(suite, "name", scenario);
  double seconds = 0;
  for (const SeedResult& result : summary.results) {
    if (result.scenario != scenario) continue;
    pugi::xml_node test = AddCase(suite, SeedText(result), result.cpu_seconds);
    seconds += result.cpu_seconds;
    if (result.ok()) continue;
    if (const KnownFailure* const excuse = ExcuseOf(summary, result.signature); excuse != nullptr) {
      SetAttribute(test.append_child("skipped"), "message", "known: " + excuse->reason);
    } else {
      AddFailure(test, result.outcome, result.signature).text() =
          ValidXmlText(result.words + "\n" + CommandFor(summary.setup, result, "")).c_str();
    }
  }
  SetTotals(suite, seconds);
}

/// A case for each example of an earlier failure.
void AddReplaySuite(pugi::xml_node suites, const CampaignSummary& summary) {
  const pugi::xml_node suite = suites.append_child("testsuite");
  SetAttribute(suite, "name", "replays");
  for (const ExampleReplay& replay : summary.run.replays) {
    pugi::xml_node test = AddCase(suite, fmt::format("{} {}", FailureId(replay.signature), replay.example), 0);
    if (replay.outcome == ReplayOutcome::kPassed) continue;
    if (replay.outcome != ReplayOutcome::kFailed) {
      SetAttribute(test.append_child("skipped"), "message", replay.words);
    } else if (const KnownFailure* const excuse = ExcuseOf(summary, replay.shown); excuse != nullptr) {
      SetAttribute(test.append_child("skipped"), "message", "known: " + excuse->reason);
    } else {
      AddFailure(test, "replay", replay.shown).text() = ValidXmlText(replay.words).c_str();
    }
  }
  SetTotals(suite, 0);
}

/// One case that fails if the pipeline is blind, or has not seen enough to say anything.
void AddPipelineSuite(pugi::xml_node suites, const CampaignSummary& summary) {
  const pugi::xml_node suite = suites.append_child("testsuite");
  SetAttribute(suite, "name", "pipeline");
  const pugi::xml_node test = AddCase(suite, "canaries, ledger, known failures and the campaign's end", 0);
  for (const std::string& reason : summary.blindness) AddFailure(test, "blind", reason);
  if (!summary.facts.machines.have_finished || !summary.facts.exercise.has_worked)
    AddFailure(test, "undecided", fmt::format("{}", fmt::join(summary.run.gaps, " ")));
  SetTotals(suite, 0);
}

}  // namespace

std::string ToJunit(const CampaignSummary& summary) {
  pugi::xml_document document;
  const pugi::xml_node declaration = document.append_child(pugi::node_declaration);
  SetAttribute(declaration, "version", "1.0");
  SetAttribute(declaration, "encoding", "UTF-8");
  const pugi::xml_node suites = document.append_child("testsuites");
  for (const auto& [scenario, totals] : summary.scenarios) AddScenarioSuite(suites, summary, scenario);
  if (!summary.run.replays.empty()) AddReplaySuite(suites, summary);
  AddPipelineSuite(suites, summary);
  std::ostringstream text;
  document.save(text, "  ");
  return text.str();
}

}  // namespace orrery::faults
