#pragma once

#include <memory>

#include "runtime/encryption/encrypted_disk.h"
#include "runtime/rocks_host.h"
#include "runtime/runtime.h"

namespace orrery::encryption {

/// A Runtime whose disk and RocksDB environment encrypt. Both real and simulated processes put it between themselves
/// and a node, so node code knows nothing of encryption.
class EncryptedRuntime final : private RocksHost {
 public:
  /// What `below` refers to outlives the result, which outlives the node. It moves the directory to the first master
  /// key; a failure of that is only logged, so that a full disk does not prevent a start. Null and errors as
  /// EncryptedDisk::Unlock. Blocks.
  static Result<std::unique_ptr<EncryptedRuntime>> Open(const Runtime& below, const Options& options);
  ~EncryptedRuntime() override;

  Runtime& runtime() { return runtime_; }
  /// Whether the other master keys are no longer needed for this directory.
  bool has_rotated() const { return has_rotated_; }

 private:
  EncryptedRuntime(const Runtime& below, std::unique_ptr<EncryptedDisk> disk);

  rocksdb::Env* env() override { return env_.get(); }
  std::shared_ptr<rocksdb::Logger> logger() override { return rocks_.logger(); }
  std::string PathOf(const std::string& disk_path) override { return rocks_.PathOf(disk_path); }
  void Enter(NoWaitReads* reads) override { EnterHost(rocks_, reads); }
  void Leave() override { LeaveHost(rocks_); }

  RocksHost& rocks_;
  const std::unique_ptr<EncryptedDisk> disk_;
  const std::unique_ptr<rocksdb::Env> env_;
  Runtime runtime_;
  bool has_rotated_ = false;
};

}  // namespace orrery::encryption
