#include "faults/explain/debugger.h"

#include <fmt/core.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <filesystem>
#include <fstream>

#include "faults/capsule/files.h"
#include "runtime/base/hex.h"
#include "runtime/base/parse_digits.h"
#include "runtime/base/quote.h"
#include "sim/inside_node.h"
#include "sim/trace.h"

namespace orrery {
extern const std::string_view kFibersGdbScript;
extern const std::string_view kStopGdbScript;
}  // namespace orrery

namespace orrery::faults {
namespace {

/// The scripts are part of the program, so that an installed or downloaded one needs no sources.
std::string RunInGdb(std::string_view script) {
  return fmt::format("python exec(bytes.fromhex('{}').decode())", Hex(script));
}

bool HasDebugger() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word;) {
    if (word == "TracerPid:") return status >> word && word != "0";
  }
  return false;
}

}  // namespace

std::string CheckBreakAt(const std::string& text) {
  if (text == kBreakAtViolation || ParseDigits<uint64_t>(text).value_or(0) > 0) return "";
  return fmt::format("{} is neither the number of an event nor \"{}\"", QuotedText(text), kBreakAtViolation);
}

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

Status EnsureDebugger(bool at_violation) {
  if (HasDebugger()) return Status::Ok();
  std::error_code unused;
  std::vector<std::string> command = {"gdb", "-q", "-ex", RunInGdb(kFibersGdbScript), "-ex", RunInGdb(kStopGdbScript)};
  if (at_violation) command.insert(command.end(), {"-ex", "tbreak orrery_violation"});
  command.insert(command.end(), {"-ex", "run", "-ex", "python show_stop()", "--args",
                                 std::filesystem::read_symlink("/proc/self/exe", unused).string()});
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
