#pragma once

#include <string>

#include "runtime/base/status.h"
#include "runtime/encryption/master_keys.h"

namespace orrery::embedded {

/// What CheckFolder says of a folder of this machine, before it is locked, which would leave a file there. kNotFound:
/// there is none, and `may_create` is false. The errors of EncryptedDisk::Unlock.
Status CheckDatabasePath(const std::string& path, bool may_create, const encryption::Options& keys);

}  // namespace orrery::embedded
