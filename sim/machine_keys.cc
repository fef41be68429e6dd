#include "sim/machine_keys.h"

#include <utility>

#include "runtime/base/probe.h"
#include "runtime/encryption/seeded_keys.h"
#include "sim/disk/sim_disk.h"

namespace orrery::sim {

Result<std::unique_ptr<encryption::EncryptedRuntime>> MachineKeys::Boot(const Runtime& below) {
  if (!encrypts_) return std::unique_ptr<encryption::EncryptedRuntime>();
  const encryption::Options earlier = std::exchange(options_, encryption::SeededKeys(random_.Split(++boots_)));
  std::vector<encryption::Key>& keys = options_.master_keys;
  keys.insert(keys.end(), earlier.master_keys.begin(), earlier.master_keys.end());
  ORRERY_ASSIGN_OR_RETURN(auto opened, encryption::EncryptedRuntime::Open(below, options_));
  if (opened->has_rotated() && keys.size() > 1) {
    ORRERY_PROBE(below.probes, "sim.encryption.rotated");
    keys.erase(keys.begin() + 1, keys.end());
  }
  return opened;
}

std::optional<Bytes> MachineKeys::ContentOf(const SimDisk& disk, ByteView stored) const {
  if (!encrypts_) return Bytes(stored);
  const ByteView record = disk.Peek(encryption::kKeyRecordName).value_or("");
  const encryption::FileKeys keys(encryption::UnwrapDataKey(record, options_).value(), nullptr);
  const std::optional<encryption::Key> key =
      keys.KeyOf("", [&](std::span<char> start) -> Result<size_t> { return stored.copy(start.data(), start.size()); })
          .value_or(std::nullopt);
  if (!key) return std::nullopt;
  Bytes content(stored.substr(encryption::kHeaderBytes));
  key->ApplyKeystream(0, content, content.data());
  return content;
}

}  // namespace orrery::sim
