#include "faults/explain/debugger.h"

#include <fmt/core.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <filesystem>
#include <fstream>

#include "faults/capsule/files.h"
#include "sim/inside_node.h"
#include "sim/trace.h"

namespace orrery::faults {
namespace {

bool HasDebugger() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word;) {
    if (word == "TracerPid:") return status >> word && word != "0";
  }
  return false;
}

}  // namespace

void BreakAtEvent::Append(const sim::EventRecord& event, const sim::Actor& actor) {
  if (next_ != nullptr) next_->Append(event, actor);
  if (++seen_ != event_) return;
  const sim::OutsideNode harness;
  fmt::print(stderr, "Stopped at event {}: {} s, {} {}. Set breakpoints, then `continue`.\n", event_,
             sim::FormatSeconds(event.time_nanos), actor.name, sim::EventKindName(event.kind));
  std::raise(SIGTRAP);
}

void BreakAtEvent::Flush() {
  if (next_ != nullptr) next_->Flush();
}

Status BreakAtEvent::CheckReached() const {
  if (seen_ >= event_) return Status::Ok();
  return {StatusCode::kNotFound, fmt::format("--break-at {}: the run has only {} events", event_, seen_)};
}

Status EnsureDebugger() {
  if (HasDebugger()) return Status::Ok();
  std::error_code unused;
  std::vector<std::string> command = {
      "gdb", "-q", "-ex", "run", "--args", std::filesystem::read_symlink("/proc/self/exe", unused).string()};
  std::ifstream own("/proc/self/cmdline");
  std::string word;
  std::getline(own, word, '\0');
  while (std::getline(own, word, '\0')) command.push_back(word);
  return {StatusCode::kNotFound, "--break-at needs gdb: " + std::string(ReplaceProcess(std::move(command)).message())};
}

Status ReplaceProcess(std::vector<std::string> command) {
  std::vector<char*> arguments;
  for (std::string& word : command) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  execvp(arguments.front(), arguments.data());
  return SystemError(command.front(), errno);
}

}  // namespace orrery::faults
