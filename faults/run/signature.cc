#include "faults/run/signature.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "faults/run/simulation.h"
#include "sim/crash/crash_report.h"
#include "sim/inside_node.h"

namespace orrery::faults {
namespace {

/// Folders of the sources: what stands before them in a path is where somebody keeps them.
constexpr std::array<std::string_view, 9> kTopFolders = {"runtime/", "raft/",      "storage/", "server/", "client/",
                                                         "sim/",     "workloads/", "faults/",  "cli/"};

constexpr size_t kMessageFormBytesMax = 100;

constexpr std::string_view kBeforePlace = " @ ";
constexpr std::string_view kOfModule = "module/";

/// From the innermost folder that has one of these names: no folder of ours lies in another one of them. A library's
/// file as its build names it.
std::string_view FromRoot(std::string_view file) {
  if (file.starts_with("./")) file.remove_prefix(2);
  size_t start = 0;
  for (const std::string_view folder : kTopFolders) {
    for (size_t at = file.find(folder); at != std::string_view::npos; at = file.find(folder, at + 1)) {
      if (at == 0 || file[at - 1] == '/') start = std::max(start, at);
    }
  }
  return file.substr(start);
}

std::string_view Trimmed(std::string_view text) {
  const size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(" \t\r\n") - first + 1);
}

bool RemoveBeginning(std::string_view& text, std::string_view beginning) {
  if (!text.starts_with(beginning)) return false;
  text.remove_prefix(beginning.size());
  return true;
}

/// The signature that release 0.4.0 gave a run which now ends with `shown`.
std::string CoarseSignature(std::string_view shown) {
  if (RemoveBeginning(shown, "not_reproduced/")) return "not_reproduced/" + CoarseSignature(shown);
  for (const std::string_view divided :
       {"safety/exception/", "undecided/cpu-limit/", "undecided/wall-limit/", "undecided/out-of-memory/"}) {
    if (shown.starts_with(divided)) return std::string(divided.substr(0, divided.size() - 1));
  }
  const size_t place = shown.rfind(kBeforePlace);
  if (place == std::string_view::npos) return std::string(shown);
  const std::string code(shown.substr(0, shown.find('/') + 1));
  std::string_view event = shown.substr(0, place).substr(std::min(code.size(), place));
  RemoveBeginning(event, kOfModule);
  if (event == sim::kBlocks) return "undecided/wall-limit";
  if (event == sim::kHangs) return "undecided/cpu-limit";
  if (event.starts_with("uncaught ")) return code + "Aborted";
  if (!RemoveBeginning(event, "calls ")) return code + std::string(event);
  if (event.ends_with("exit") || event == "_Exit") return "harness/no-report";
  return code + (event == "pthread_create" ? "sim/rocks/hooks.cc: unreachable"
                                           : AssertionSite("sim/interpose/os_interposer.cc", sim::kStaysOffTheSystem));
}

}  // namespace

std::string SymptomOfCrash(const sim::Crash& crash) {
  std::string event = crash.event;
  if (!crash.assertion_file.empty()) {
    const std::string_view file = crash.assertion_file;
    // A module's sources may lie anywhere.
    event = AssertionSite(crash.is_of_module ? file.substr(file.rfind('/') + 1) : file, crash.event);
    const bool is_shared =
        crash.event == "unreachable" || event.starts_with("runtime/base/") || event.starts_with("runtime/fiber/");
    if (!crash.is_of_module && !is_shared) return event;
  }
  return fmt::format("{}{}{}{}", crash.is_of_module ? kOfModule : "", event, kBeforePlace, crash.place);
}

bool IsCrashOfModule(std::string_view signature) {
  return RemoveBeginning(signature, "node_crashed/") && signature.starts_with(kOfModule);
}

bool MatchesSignature(std::string_view recorded, std::string_view shown) {
  if (recorded == shown) return true;
  const std::string coarse = CoarseSignature(shown);
  // The site of an assertion in a module had the folders of its file.
  return recorded == coarse || (IsCrashOfModule(shown) && recorded.starts_with("node_crashed/") &&
                                recorded.ends_with(coarse.substr(coarse.find('/'))));
}

std::string CoarseSignatureWarning(std::string_view recorded, std::string_view shown) {
  if (recorded == shown || !MatchesSignature(recorded, shown)) return "";
  return fmt::format(
      R"("{}" is a signature of release 0.4.0, which also matches failures in other places. This one is "{}".)",
      recorded, shown);
}

std::string AssertionSite(std::string_view file, std::string_view condition) {
  return std::string(FromRoot(Trimmed(file))) + ": " + std::string(Trimmed(condition));
}

std::string MessageForm(std::string_view message) {
  const auto of_word = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  const auto digit = [](char c) { return c >= '0' && c <= '9'; };
  std::string form;
  for (auto at = message.begin(); at != message.end() && form.size() < kMessageFormBytesMax;) {
    const auto end = std::find_if_not(at, message.end(), of_word);
    if (std::any_of(at, end, digit)) {
      form += '#';
    } else {
      form.append(at, end);
    }
    at = end;
    if (at == message.end()) break;
    form += std::isprint(static_cast<unsigned char>(*at)) != 0 ? *at : '?';
    ++at;
  }
  form.resize(std::min(form.size(), kMessageFormBytesMax));
  return std::string(Trimmed(form));
}

std::string Signature(const SimulationReport& report) {
  std::string signature(sim::ExitCodeName(report.exit_code));
  if (report.exit_code == sim::ExitCode::kOk) return signature;
  // The name of a crash is its site alone.
  const bool crashed = report.outcome == "node-crashed" || report.outcome == "harness-crashed";
  if (!report.outcome.empty() && !crashed) signature += "/" + report.outcome;
  if (!report.symptom.empty()) signature += "/" + report.symptom;
  return signature;
}

}  // namespace orrery::faults
