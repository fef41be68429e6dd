#include "faults/explain/explain_command.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <charconv>
#include <memory>

#include "faults/explain/debugger.h"
#include "faults/explain/explanation.h"
#include "faults/explain/run_source.h"
#include "faults/explain/witness.h"
#include "runtime/base/quote.h"

namespace orrery::faults {
namespace {

struct ExplainArguments {
  RunSource source;
  ExplainOptions options;
  std::vector<std::string> keys;
  std::string break_at;
};

/// A key may be given as it is, or escaped as explanations print it.
std::string EscapedKey(const std::string& key) {
  const std::string quoted = QuotedText(key);
  return ListedKey(key.find("\\x") != std::string::npos ? key : quoted.substr(1, quoted.size() - 2));
}

/// CLI's own checks of signs print the range of a double.
CLI::Validator WholeNumber(uint64_t least) {
  const auto check = [least](const std::string& text) {
    uint64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    const bool fits = error == std::errc() && end == text.data() + text.size() && number >= least;
    return fits ? std::string() : fmt::format("{} is not a whole number of at least {}", QuotedText(text), least);
  };
  return {check, ""};
}

/// What `run --break-at` needs to stop where the run first went wrong. A check that runs all the time stops by itself,
/// and so does a crash. One that reads a history comes too late, so the run stops at the event that dates the
/// violation.
Result<std::string> PlaceOfViolation(const RunSource& source) {
  ORRERY_ASSIGN_OR_RETURN(const Timeline timeline, LoadTimeline(source));
  if (timeline.outcome == "ok") {
    return Status(StatusCode::kNotFound, "the run passes, so there is no violation to stop at");
  }
  if (!timeline.violation || timeline.outcome.ends_with("-crashed")) return std::string(kBreakAtViolation);
  const TimelineEvent& event = timeline.events[*timeline.violation];
  const bool stops_by_itself = event.kind == "violation" || event.kind == "verdict" || event.event == 0;
  return stops_by_itself ? std::string(kBreakAtViolation) : std::to_string(event.event);
}

Status Debug(const RunSource& source, std::string place) {
  if (place == kBreakAtViolation) {
    ORRERY_ASSIGN_OR_RETURN(place, PlaceOfViolation(source));
  }
  std::vector<std::string> command = RunCommand(source);
  command.insert(command.end(), {"--break-at", place});
  return ReplaceProcess(std::move(command));
}

Status RunExplain(ExplainArguments& arguments) {
  if (!arguments.break_at.empty()) return Debug(arguments.source, arguments.break_at);
  for (const std::string& key : arguments.keys) arguments.options.asked.keys.insert(EscapedKey(key));
  arguments.options.command = ExplainCommand(arguments.source);
  ORRERY_ASSIGN_OR_RETURN(Timeline timeline, LoadTimeline(arguments.source));
  // What is missing at the end of a run, such as a notification, may be the work of a loop that is stuck.
  if ((timeline.is_stall || ShowsAtEnd(timeline) || EndsLongOperation(timeline)) && arguments.options.asked.empty()) {
    ORRERY_ASSIGN_OR_RETURN(timeline.waits, LoadWaits(arguments.source, timeline));
  }
  ORRERY_ASSIGN_OR_RETURN(const std::string text, Explain(std::move(timeline), arguments.options));
  fmt::print("{}", text);
  return Status::Ok();
}

}  // namespace

void AddExplain(CLI::App& app, const std::string& scenario_folder, std::function<sim::ExitCode()>& action) {
  const auto arguments = std::make_shared<ExplainArguments>();
  ExplainOptions& options = arguments->options;
  CLI::App* command =
      app.add_subcommand("explain", "Show when a run first went wrong, and what led there: docs/simulate/explain.md");
  command->footer("Exit codes: 0 the run was explained, also if it fails; 1 usage, or the run cannot be repeated.");
  AddRunSource(*command, scenario_folder, arguments->source);
  command->add_option("--key", arguments->keys, "Show the history of this key instead; may be repeated")
      ->allow_extra_args(false);
  command->add_option("--txn", options.asked.txns, "Show the history of the transaction with this start timestamp")
      ->check(WholeNumber(0))
      ->allow_extra_args(false);
  command->add_option("--region", options.asked.regions, "Show the history of this region")
      ->check(WholeNumber(0))
      ->allow_extra_args(false);
  command->add_option("--lines", options.lines, "Size of the history; 0 means all. 40 for a violation, 12 for a stall")
      ->check(WholeNumber(0));
  command->add_option("--until", options.until_event, "End the history at this event")->check(WholeNumber(1));
  command->add_flag("--full", options.full, "Do not shorten lines");
  command
      ->add_option("--break-at", arguments->break_at,
                   "Instead, replay under gdb and stop at this event or at the violation")
      ->type_name("EVENT|violation")
      ->check(CheckBreakAt);
  command->callback([arguments, &action] {
    action = [arguments] {
      const Status status = RunExplain(*arguments);
      if (status.ok()) return sim::ExitCode::kOk;
      fmt::print(stderr, "orrery-sim: {}\n", status.message());
      return sim::ExitCode::kUsage;
    };
  });
}

}  // namespace orrery::faults
