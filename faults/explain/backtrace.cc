#include "faults/explain/backtrace.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <vector>

#include "faults/shrink/process_runner.h"

namespace orrery::faults {
namespace {

constexpr size_t kPlacesMax = 4;

/// addr2line prints each address, then a function and a place for it and for each function that it was inlined into.
/// Returns the outermost one for each address, passing over functions and places that hold one of the `skipped` texts.
std::vector<std::string> OutermostFrames(const std::string& output, std::initializer_list<const char*> skipped) {
  std::vector<std::string> frames;
  std::istringstream lines(output);
  for (std::string line, place; std::getline(lines, line);) {
    if (line.starts_with("0x")) {
      frames.emplace_back();
    } else if (!frames.empty() && std::getline(lines, place)) {
      const auto is_in = [&](const char* part) {
        return line.find(part) != std::string::npos || place.find(part) != std::string::npos;
      };
      if (line == "??" || std::ranges::any_of(skipped, is_in)) continue;
      const size_t anonymous = line.rfind("(anonymous namespace)::");
      const size_t begin = anonymous == std::string::npos ? 0 : line.find("::", anonymous) + 2;
      const std::string name = line.substr(begin, line.find_first_of("(<[", begin) - begin);
      // Without debug information only the function is known.
      const bool has_place = !place.ends_with(":?") && !place.starts_with("??");
      frames.back() = has_place ? fmt::format("at {} ({})", name, place.substr(0, place.find(' '))) : "at " + name;
    }
  }
  return frames;
}

/// The addresses of a line "at 0x12 0x34"; none for other lines.
std::vector<std::string> AddressesIn(const std::string& line) {
  std::vector<std::string> addresses;
  std::istringstream words(line);
  std::string word;
  if (!(words >> word) || word != "at") return addresses;
  while (words >> word && word.starts_with("0x")) addresses.push_back(word);
  return addresses;
}

/// Shortens "at orrery::F (a/b.cc:7)" to "F (b.cc:7)".
std::string PlaceOf(std::string frame) {
  if (frame.empty()) return frame;
  const size_t path = frame.rfind('(') + 1;
  if (const size_t slash = frame.rfind('/'); slash != std::string::npos && slash >= path)
    frame.erase(path, slash + 1 - path);
  return frame.erase(0, frame.starts_with("at orrery::") ? 11 : 3);
}

}  // namespace

std::string WithNamedPlaces(const std::string& text, const std::string& program) {
  std::vector<std::string> lines;
  std::map<std::string, std::string> places;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line); lines.push_back(line)) {
    for (const std::string& address : AddressesIn(line)) places[address];
  }
  if (places.empty()) return text;
  std::vector<std::string> command = {"/usr/bin/env", "addr2line", "-aifC", "-e", program};
  for (const auto& [address, place] : places) command.push_back(address);
  const Result<WorkerResult> named = RunToEnd(command, {});
  // Every wait or call passes through these.
  const std::vector<std::string> frames = OutermostFrames(
      named.ok() ? named->output : "",
      {"/usr/", "runtime/fiber/", "runtime/rpc/", "runtime/base/", "caller.", "request_sender.", "work_tracer.",
       "::Scheduler::", "::WaitQueue::", "::WorkTracer::", "::RpcClient::", "::Caller::", "std::_Function_handler"});
  if (frames.size() == places.size()) {
    for (size_t i = 0; auto& [address, place] : places) place = PlaceOf(frames[i++]);
  }
  std::string result;
  for (const std::string& line : lines) {
    const std::vector<std::string> addresses = AddressesIn(line);
    if (addresses.empty()) result += line + "\n";
    std::vector<std::string> own;
    for (const std::string& address : addresses) {
      if (!places[address].empty() && own.size() < kPlacesMax) own.push_back(places[address]);
    }
    if (!own.empty()) result += fmt::format("{}at {}\n", line.substr(0, line.find("at ")), fmt::join(own, " < "));
  }
  return result;
}

}  // namespace orrery::faults
