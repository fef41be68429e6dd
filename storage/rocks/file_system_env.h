#pragma once

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <memory>
#include <utility>

namespace orrery {

/// `base` with another file system, whose name it takes. `base` outlives it. Internal.
class FileSystemEnv final : public rocksdb::EnvWrapper {
 public:
  FileSystemEnv(rocksdb::Env* base, std::shared_ptr<rocksdb::FileSystem> files) : EnvWrapper(base) {
    file_system_ = std::move(files);
  }
  const char* Name() const override { return file_system_->Name(); }
};

}  // namespace orrery
