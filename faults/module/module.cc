#include "faults/module/module.h"

#include <dlfcn.h>
#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "faults/module/module_output.h"
#include "faults/module/module_workload.h"
#include "faults/module/simulation.h"
#include "runtime/base/quote.h"
#include "runtime/base/random.h"
#include "runtime/real/whole_file.h"  // lint: allow(include) a module is read outside of any run
#include "sim/crash/crash_report.h"
#include "sim/crash/inside_module.h"
#include "workloads/added_workloads.h"

namespace orrery::faults {
namespace {

constexpr size_t kWorkloadNameBytesMax = 32;

struct Registration {
  uint32_t version = 0;
  std::string name;
  simulation::Workload* (*make)() = nullptr;
};

struct Modules {
  std::vector<Registration> registered;    ///< By the library that is being loaded.
  std::map<std::string, uint64_t> hashes;  ///< By canonical path.
};

Modules& ModulesOfProcess() {
  static Modules modules;  // lint: allow(global) a library's initializers have no object to register with
  return modules;
}

bool IsWorkloadName(std::string_view name) {
  const auto is_letter = [](char c) { return c >= 'a' && c <= 'z'; };
  const auto is_allowed = [&](char c) { return is_letter(c) || (c >= '0' && c <= '9') || c == '_' || c == '-'; };
  return !name.empty() && name.size() <= kWorkloadNameBytesMax && is_letter(name.front()) &&
         std::ranges::all_of(name, is_allowed);
}

Status AddRegistered(const Registration& workload, const std::filesystem::path& file) {
  if (workload.version != simulation::kInterfaceVersion) {
    return Status(StatusCode::kVersionMismatch,
                  fmt::format("it was built for version {} of orrery/simulation.h, and this program has version {}; "
                              "build it against this program's package",
                              workload.version, simulation::kInterfaceVersion));
  }
  const auto bad_name = [&workload](std::string_view why) {
    return Status(StatusCode::kInvalidArgument, fmt::format("the workload name {} {}", QuotedText(workload.name), why));
  };
  if (!IsWorkloadName(workload.name)) {
    return bad_name("must have 1 to 32 lower-case letters, digits, \"_\" and \"-\", and begin with a letter");
  }
  if (workload.name.starts_with("node")) return bad_name("must not begin with \"node\", as stores do in traces");
  return AddWorkload(workload.name, "From the module " + file.filename().string() + ".",
                     [workload](const WorkloadOptions& options) -> std::unique_ptr<Workload> {
                       return std::make_unique<ModuleWorkload>(workload.name, workload.make, options);
                     });
}

/// The module's initializers run here.
bool OpenModule(const std::filesystem::path& file) {
  sim::InstallCrashReports();
  const std::string name = "loading " + file.filename().string();
  const sim::InsideModule boundary(name, sim::InsideModule::Code::kAlone);
  const int former = DivertStandardOutput();
  const bool is_open = dlopen(file.c_str(), RTLD_NOW | RTLD_LOCAL) != nullptr;
  RestoreStandardOutput(former);
  return is_open;
}

Status LoadLibrary(const std::string& path) {
  std::error_code error;
  // With a full path, dlopen searches nowhere else.
  const std::filesystem::path file = std::filesystem::canonical(path, error);
  if (error) return Status(StatusCode::kNotFound, error.message());
  if (!std::filesystem::is_regular_file(file, error)) return Status(StatusCode::kInvalidArgument, "it is not a file");
  Modules& modules = ModulesOfProcess();
  if (modules.hashes.contains(file.string())) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const std::string content, ReadWholeFile(file.string()));
  if (!OpenModule(file)) {
    const std::string why = dlerror();  // NOLINT(concurrency-mt-unsafe): the simulator has one thread.
    return Status(StatusCode::kInvalidArgument,
                  why + ". A module is a shared library that was built against this program's package");
  }
  const std::vector<Registration> workloads = std::exchange(modules.registered, {});
  if (workloads.empty()) return Status(StatusCode::kInvalidArgument, "it has no ORRERY_SIMULATION_WORKLOAD");
  for (const Registration& workload : workloads) ORRERY_RETURN_IF_ERROR(AddRegistered(workload, file));
  modules.hashes[file.string()] = Hash64(content);
  return Status::Ok();
}

}  // namespace

Status LoadModule(const std::string& path) {
  return LoadLibrary(path).Wrap("cannot load " + path);
}

void BeginDestructionOfModules() {
  if (ModulesOfProcess().hashes.empty()) return;
  DivertStandardOutput();  // A report's last line stays the last.
  // It begins within exit(), which is no call of a module, and is never destroyed, so that it outlasts their objects.
  std::atexit([] {
    [[maybe_unused]] static const auto* const boundary =
        new sim::InsideModule("the end of the process", sim::InsideModule::Code::kAlone);
  });
}

std::string LoadOption() {
  std::string option;
  for (const auto& [path, hash] : ModulesOfProcess().hashes) option += "--load " + QuoteForShell(path) + " ";
  return option;
}

std::string LoadedModulesHash() {
  const std::map<std::string, uint64_t>& hashes = ModulesOfProcess().hashes;
  uint64_t sum = 0;  // Neither the order nor the paths matter.
  for (const auto& [path, hash] : hashes) sum += hash;
  return hashes.empty() ? "" : fmt::format("{:016x}", sum);
}

}  // namespace orrery::faults

extern "C" bool orrery_simulation_register(uint32_t version, const char* name,
                                           orrery::simulation::Workload* (*make)()) {
  orrery::faults::ModulesOfProcess().registered.push_back({version, name == nullptr ? "" : name, make});
  return true;
}
