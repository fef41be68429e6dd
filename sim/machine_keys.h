#pragma once

#include <memory>
#include <optional>

#include "runtime/base/random.h"
#include "runtime/encryption/encrypted_runtime.h"

namespace orrery::sim {

class SimDisk;

/// Rotates the master keys of one simulated machine as an operator would. Each boot brings a new key, and the earlier
/// ones are dropped as soon as a rotation has reported success.
class MachineKeys {
 public:
  /// Without `encrypts` there are never any.
  MachineKeys(Random random, bool encrypts) : random_(random), encrypts_(encrypts) {}

  /// For a process that starts; as EncryptedRuntime::Open.
  Result<std::unique_ptr<encryption::EncryptedRuntime>> Boot(const Runtime& below);
  const encryption::Options& options() const { return options_; }
  /// For the next boot: the keys of a directory that is put back, as options() returned them when it was copied.
  void PutBack(const encryption::Options& options) { options_ = options; }
  /// The content of a file of `disk` that is stored as `stored`. Nullopt if its header is damaged. It counts as no
  /// operation.
  std::optional<Bytes> ContentOf(const SimDisk& disk, ByteView stored) const;

 private:
  const Random random_;
  const bool encrypts_;
  uint64_t boots_ = 0;
  encryption::Options options_;
};

}  // namespace orrery::sim
