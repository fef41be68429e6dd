#include "storage/rocks/import_staging.h"

#include <utility>

#include "runtime/fiber/domain.h"
#include "storage/rocks/rocks_core.h"

namespace orrery {

std::string ImportStaging::NextFileName() {
  return std::to_string(core_.boot) + "-" + std::to_string(++files_) + ".sst";
}

void ImportStaging::RemoveLater(std::string path) {
  abandoned_.push_back(std::move(path));
  if (remover_.running()) return;
  remover_ = core_.runtime.domain.Spawn("engine: remove files", [this] {
    for (; !abandoned_.empty(); abandoned_.pop_front()) {
      const std::string next = abandoned_.front();
      core_.InJob(Lane::kBackground, [&] { Remove(next); });
    }
  });
}

void ImportStaging::RemoveRest() {
  for (const std::string& path : std::exchange(abandoned_, {})) Remove(path);
}

void ImportStaging::Remove(const std::string& path) const {
  core_.runtime.rocks.env()->DeleteFile(path).PermitUncheckedError();
}

}  // namespace orrery
