#include "faults/explain/backtrace.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <sstream>
#include <vector>

#include "sim/crash/call_stack.h"

namespace orrery::faults {
namespace {

constexpr size_t kPlacesMax = 4;
/// Every wait or call passes through the files and classes whose names contain these texts.
constexpr std::string_view kPassedThrough[] = {
    "/usr/",        "runtime/fiber/", "runtime/rpc/",  "runtime/base/",  "caller.",       "request_sender.",
    "work_tracer.", "::Scheduler::",  "::WaitQueue::", "::WorkTracer::", "::RpcClient::", "::Caller::"};

/// "F (b.cc:7)" for the outermost of the frames at one address that is worth showing; empty if none is.
std::string PlaceOf(const std::vector<sim::StackFrame>& frames) {
  std::string place;
  for (const sim::StackFrame& frame : frames) {
    const std::string names = frame.function + " " + frame.path;
    const auto is_named = [&names](std::string_view part) { return names.find(part) != std::string::npos; };
    if (frame.function.empty() || frame.owner == sim::StackFrame::Owner::kSystem) continue;
    if (std::ranges::any_of(kPassedThrough, is_named)) continue;
    place = frame.function.substr(frame.function.starts_with("orrery::") ? 8 : 0);
    if (!frame.path.empty()) place += " (" + frame.source + ")";
  }
  return place;
}

/// The addresses in this process of a line "at 0x12 0x34"; none for other lines.
std::vector<uintptr_t> AddressesIn(const std::string& line) {
  std::vector<uintptr_t> addresses;
  std::istringstream words(line);
  std::string word;
  if (!(words >> word) || word != "at") return addresses;
  while (words >> word && word.starts_with("0x")) {
    addresses.push_back(sim::AddressInProgram(std::strtoull(word.c_str(), nullptr, 16)));
  }
  return addresses;
}

}  // namespace

std::string WithNamedPlaces(const std::string& text) {
  std::vector<std::string> lines;
  std::vector<uintptr_t> all;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line); lines.push_back(line)) {
    std::ranges::copy(AddressesIn(line), std::back_inserter(all));
  }
  std::map<uintptr_t, std::string> places;
  for (size_t i = 0; const std::vector<sim::StackFrame>& frames : sim::FramesAtEach(all)) {
    places[all[i++]] = PlaceOf(frames);
  }
  std::string result;
  for (const std::string& line : lines) {
    const std::vector<uintptr_t> addresses = AddressesIn(line);
    if (addresses.empty()) result += line + "\n";
    std::vector<std::string> own;
    for (const uintptr_t address : addresses) {
      if (!places[address].empty() && own.size() < kPlacesMax) own.push_back(places[address]);
    }
    if (!own.empty()) result += fmt::format("{}at {}\n", line.substr(0, line.find("at ")), fmt::join(own, " < "));
  }
  return result;
}

}  // namespace orrery::faults
