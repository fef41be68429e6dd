#include "runtime/encryption/encrypted_runtime.h"

#include <rocksdb/env.h>

#include "runtime/base/hex.h"
#include "runtime/encryption/encrypted_env.h"
#include "runtime/log.h"

namespace orrery::encryption {

EncryptedRuntime::EncryptedRuntime(const Runtime& below, std::unique_ptr<EncryptedDisk> disk)
    : rocks_(below.rocks),
      disk_(std::move(disk)),
      env_(NewEncryptedEnv(rocks_.env(), disk_->keys())),
      runtime_{below.scheduler, below.domain, below.clock,     below.random, below.network, below.streams, *disk_,
               below.offload,   *this,        below.addresses, below.probes, below.log,     below.process} {
  set_engine_wrapper(rocks_.engine_wrapper());
}

EncryptedRuntime::~EncryptedRuntime() = default;

Result<std::unique_ptr<EncryptedRuntime>> EncryptedRuntime::Open(const Runtime& below, const Options& options) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<EncryptedDisk> disk, EncryptedDisk::Unlock(below.disk, options));
  if (disk == nullptr) {
    if (!options.master_keys.empty()) {
      ORRERY_LOG(below.log, LogLevel::kWarn, "encryption",
                 "this data directory is NOT encrypted: it is older than its key");
    }
    return std::unique_ptr<EncryptedRuntime>();
  }
  const std::string id = Hex(options.master_keys.front().Id());
  const Status rotated = disk->Rewrap();
  if (rotated.ok()) {
    ORRERY_LOG(below.log, LogLevel::kInfo, "encryption", "the data directory is encrypted with master key {}", id);
  } else {
    ORRERY_LOG(below.log, LogLevel::kError, "encryption",
               "cannot rotate to master key {}, so keep the earlier ones: {}", id, rotated.ToString());
  }
  std::unique_ptr<EncryptedRuntime> opened(new EncryptedRuntime(below, std::move(disk)));
  opened->has_rotated_ = rotated.ok();
  return opened;
}

}  // namespace orrery::encryption
