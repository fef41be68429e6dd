#pragma once

#include <functional>
#include <map>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/base/probe.h"

namespace orrery::sim {
class SimDisk;
}

namespace orrery::faults {

/// Checks the disks of encrypted stores: every file has a header, nothing behind it looks like plain text, no keystream
/// is used twice on any disk, and a wrong key changes nothing.
class CiphertextInvariant {
 public:
  using Report = std::function<void(std::string invariant, std::string words)>;

  explicit CiphertextInvariant(Report report) : report_(std::move(report)) {}

  /// Sees all later writes to `disk`, which must have none once this object is gone. `probes` may be null.
  void Watch(sim::SimDisk& disk, Probes* probes = nullptr);
  /// `open` opens `disk` with a key that is not its own, and says whether that was accepted.
  void TryWrongKey(const sim::SimDisk& disk, const std::function<bool()>& open);

 private:
  /// `file` is its whole content after the write.
  void OnWrite(std::string_view path, ByteView file, uint64_t offset, uint64_t bytes);

  const Report report_;
  std::map<Bytes, uint64_t, std::less<>> written_up_to_;  ///< By salt.
};

}  // namespace orrery::faults
