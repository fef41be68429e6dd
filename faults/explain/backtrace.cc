#include "faults/explain/backtrace.h"

#include <fmt/core.h>

#include <cstdlib>
#include <sstream>
#include <vector>

#include "faults/shrink/process_runner.h"

namespace orrery::faults {
namespace {

constexpr size_t kFramesMax = 12;

/// addr2line prints each address, then a function and a place for it and for each function that it was inlined into.
std::vector<std::string> OutermostFrames(const std::string& output) {
  std::vector<std::string> frames;
  std::istringstream lines(output);
  for (std::string line, place; std::getline(lines, line);) {
    if (line.starts_with("0x")) {
      frames.emplace_back();
    } else if (!frames.empty() && std::getline(lines, place)) {
      const size_t anonymous = line.rfind("(anonymous namespace)::");
      const size_t begin = anonymous == std::string::npos ? 0 : line.find("::", anonymous) + 2;
      const std::string name = line.substr(begin, line.find_first_of("(<[", begin) - begin);
      frames.back() = fmt::format("at {} ({})", name, place.substr(0, place.find(' ')));
    }
  }
  return frames;
}

}  // namespace

std::string WithNamedFrames(const std::string& report, const std::string& program) {
  const std::string prefix = program + "(+";
  std::vector<std::string> command = {"/usr/bin/env", "addr2line", "-aifCs", "-e", program};
  std::string before;
  std::string after;
  bool seen = false;
  std::istringstream lines(report);
  for (std::string line; std::getline(lines, line);) {
    const bool is_frame = line.find(")[0x") != std::string::npos;
    seen |= is_frame;
    if (!is_frame) (seen ? after : before) += line + "\n";
    // A return address belongs to the instruction after the call.
    if (line.starts_with(prefix))
      command.push_back(fmt::format("{:#x}", std::strtoull(&line[prefix.size()], nullptr, 16) - 1));
  }
  if (command.back() == program) return report;
  const Result<WorkerResult> named = RunToEnd(command, {});
  std::vector<std::string> frames = OutermostFrames(named.ok() ? named->output : "");
  if (frames.empty()) return report;
  frames.resize(std::min(frames.size(), kFramesMax));
  for (const std::string& frame : frames) before += frame + "\n";
  return before + after;
}

}  // namespace orrery::faults
