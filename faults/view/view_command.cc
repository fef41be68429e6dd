#include "faults/view/view_command.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <memory>

#include "faults/capsule/files.h"
#include "faults/explain/run_source.h"
#include "faults/view/page.h"

namespace orrery::faults {
namespace {

using sim::ExitCode;

struct ViewArguments {
  RunSource source;
  std::string out;
};

std::string DefaultPageName(const RunSource& source) {
  if (!source.file.empty()) return std::filesystem::path(source.file).stem().string() + ".html";
  return fmt::format("{}-{}.html", std::filesystem::path(source.scenario).stem().string(), source.seed);
}

ExitCode FailView(ExitCode code, std::string_view message) {
  fmt::print(stderr, "orrery-sim: {}\n", message);
  return code;
}

ExitCode View(const ViewArguments& arguments) {
  const std::string path = arguments.out.empty() ? DefaultPageName(arguments.source) : arguments.out;
  std::error_code ignored;
  if (std::filesystem::equivalent(path, arguments.source.file, ignored)) {
    return FailView(ExitCode::kUsage, path + ": the page would replace its input; name another file with -o");
  }
  const Result<Timeline> timeline = LoadTimeline(arguments.source);
  if (!timeline.ok()) return FailView(ExitCode::kUsage, timeline.status().message());
  const Status written = WriteFileAtomically(path, RenderTimelinePage(*timeline, ExplainCommand(arguments.source)));
  if (!written.ok()) return FailView(ExitCode::kHarness, written.ToString());
  fmt::print("{}: {}, {} events\n{}\n", timeline->title, timeline->outcome, timeline->events.size(), path);
  return ExitCode::kOk;
}

}  // namespace

void AddView(CLI::App& app, const std::string& scenario_folder, std::function<ExitCode()>& action) {
  const auto arguments = std::make_shared<ViewArguments>();
  CLI::App* view = app.add_subcommand("view", "Write a run as one HTML page: stores and clients over virtual time");
  AddRunSource(*view, scenario_folder, arguments->source);
  view->add_option("-o,--out", arguments->out, "The page; by default named after the run, in the current folder");
  view->footer("Exit codes: 0 the page was written, also for a failing run; 1 usage; 14 the page cannot be written.");
  view->callback([arguments, &action] { action = [arguments] { return View(*arguments); }; });
}

}  // namespace orrery::faults
