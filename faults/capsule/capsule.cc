#include "faults/capsule/capsule.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <tuple>

#include "faults/capsule/capsule_check.h"
#include "faults/capsule/files.h"
#include "faults/capsule/serve_magic.h"
#include "faults/module/module.h"
#include "faults/scenario/knobs.h"
#include "runtime/base/escape.h"
#include "server/version.h"
#include "sim/rocks/rocks_version.h"

namespace orrery::faults {

BuildId ThisBuild() {
  return BuildId{.commit = std::string(BuildCommit()),
                 .patch = std::string(BuildPatch()),
                 .rocksdb = sim::RocksVersion(),
                 .modules = LoadedModulesHash()};
}

std::string ToString(const BuildId& build) {
  constexpr size_t kDigits = 12;  // As in --version.
  std::string text = "commit " + build.commit.substr(0, kDigits);
  if (!build.patch.empty()) text += " with uncommitted changes " + build.patch.substr(0, kDigits);
  text += ", RocksDB " + build.rocksdb;
  if (!build.modules.empty()) text += ", modules " + build.modules.substr(0, kDigits);
  return EscapeLine(text);
}

std::string ReproOf(std::string_view arguments) {
  return "repro: orrery-sim " + LoadOption() + std::string(arguments) + "  # " + ToString(ThisBuild());
}

size_t Capsule::operation_count() const {
  size_t count = 0;
  for (const CapsuleWorkload& workload : workloads) count += workload.operations.size();
  return count;
}

uint32_t Capsule::client_count() const {
  uint32_t count = 0;
  for (const CapsuleWorkload& workload : workloads) count += workload.options.clients;
  return count;
}

Status Capsule::Validate() const {
  ORRERY_RETURN_IF_ERROR(OptionsOfKnobs(cluster.knobs).status().Wrap("cluster.knobs"));
  for (const CapsuleWorkload& workload : workloads) {
    const std::string where = "workload " + workload.name;
    ORRERY_RETURN_IF_ERROR(MakeWorkload(workload.name, workload.options).status().Wrap(where));
    const OperationEntry* before = nullptr;
    for (const OperationEntry& entry : workload.operations) {
      ORRERY_RETURN_IF_ERROR(CheckOperation(entry, before, workload).Wrap(where + ": " + OperationText(entry)));
      before = &entry;
    }
  }
  std::set<std::string_view> ids;
  for (const FaultEntry& fault : faults) {
    ORRERY_RETURN_IF_ERROR(CheckFault(fault, *this).Wrap("fault " + fault.id));
    if (ids.insert(fault.id).second) continue;
    return Status(StatusCode::kInvalidArgument, "fault " + fault.id + ": appears twice");
  }
  return Status::Ok();
}

Result<Capsule> ReadCapsule(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) {
    return Status(StatusCode::kNotFound, "there is no capsule " + path);
  }
  const Result<std::string> text = ReadWholeFile(path);
  if (!text.ok()) return Status(StatusCode::kInvalidArgument, "cannot read " + path);
  if (text->starts_with(kServeRecordingMagic)) {
    return Status(StatusCode::kInvalidArgument,
                  path + " is a recording of serve, not a capsule: only replay, explain and view take it");
  }
  return ParseCapsule(*text, path);
}

Status WriteCapsule(const Capsule& capsule, const std::string& path) {
  return WriteFileAtomically(path, FormatCapsule(capsule)).Wrap("cannot write");
}

}  // namespace orrery::faults
