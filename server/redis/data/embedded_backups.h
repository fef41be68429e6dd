#pragma once

#include <functional>
#include <memory>
#include <string>

#include "embedded/backup.h"
#include "runtime/fiber/task.h"
#include "server/redis/data/backups.h"

namespace orrery {

/// Where and how fast EmbeddedRedisBackups writes its backups.
struct RedisBackupOptions {
  /// Opens the location for one backup, so that others can write to it in between. Blocks. Empty: there is none.
  std::function<Result<std::unique_ptr<backup::ObjectStore>>()> open_location = {};
  std::string source = {};        ///< As in embedded::BackupRequest.
  uint64_t bytes_per_second = 0;  ///< 0: no limit.
};

/// Backs up a database within this process while it serves, and logs the outcome.
class EmbeddedRedisBackups final : public RedisBackups {
 public:
  /// `core` outlives it. Requires: options.open_location.
  EmbeddedRedisBackups(embedded::Core& core, RedisBackupOptions options) : core_(core), options_(std::move(options)) {}

  /// Finds the newest backup of the database. Fails if the location cannot be opened, unless it is merely in use.
  /// Suspends.
  Status Open();
  void Begin(bool incremental) override;
  const State& state() const override { return state_; }

 private:
  Status Run(const embedded::Moment& moment, bool incremental);

  embedded::Core& core_;
  const RedisBackupOptions options_;
  State state_;
  Task task_;
};

}  // namespace orrery
