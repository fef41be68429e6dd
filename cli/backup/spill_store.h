#pragma once

#include <map>
#include <mutex>

#include "cli/backup/spill_file.h"
#include "client/backup/object_store.h"

namespace orrery::cli {

/// An ObjectStore that keeps its objects in one temporary file. They last only as long as the store, and removing one
/// frees no space.
class SpillStore final : public backup::ObjectStore {
 public:
  explicit SpillStore(SpillFile file) : file_(std::move(file)) {}

  Status Put(std::string_view name, ByteView content) override;
  Result<Bytes> Get(std::string_view name, size_t bytes_max) override;
  Result<std::vector<backup::ObjectInfo>> List(std::string_view folder) override;
  Status Remove(std::string_view name) override;
  std::string Describe() const override { return "a temporary file in " + file_.directory(); }

 private:
  struct Extent {
    uint64_t offset = 0;
    uint64_t bytes = 0;
  };

  std::mutex mutex_;
  SpillFile file_;
  std::map<std::string, Extent> objects_;
};

}  // namespace orrery::cli
