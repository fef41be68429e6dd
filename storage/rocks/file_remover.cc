#include "storage/rocks/file_remover.h"

#include <utility>

#include "runtime/fiber/domain.h"
#include "storage/rocks/rocks_core.h"

namespace orrery {

void FileRemover::Add(std::string path) {
  paths_.push_back(std::move(path));
  if (fiber_.running()) return;
  fiber_ = core_.runtime.domain.Spawn("engine: remove files", [this] {
    for (; !paths_.empty(); paths_.pop_front()) {
      const std::string next = paths_.front();
      core_.InJob(Lane::kBackground, [&] { Remove(next); });
    }
  });
}

void FileRemover::Finish() {
  for (const std::string& path : std::exchange(paths_, {})) Remove(path);
}

void FileRemover::Remove(const std::string& path) {
  core_.runtime.rocks.env()->DeleteFile(path).PermitUncheckedError();
}

}  // namespace orrery
