#include "faults/invariants/ciphertext_invariant.h"

#include <fmt/core.h>

#include <algorithm>

#include "runtime/encryption/file_keys.h"
#include "runtime/encryption/master_keys.h"
#include "sim/disk/sim_disk.h"

namespace orrery::faults {
namespace {

using encryption::kHeaderBytes;
using encryption::kHeaderMagic;

/// Half of the bytes of ciphertext have their high bit set. So few of so many have a chance below 1e-18.
constexpr size_t kWindowBytes = 96;
constexpr ptrdiff_t kHighBitsMin = 7;

bool LooksPlain(ByteView bytes) {
  for (; bytes.size() >= kWindowBytes; bytes.remove_prefix(kWindowBytes)) {
    const auto is_high = [](char byte) { return static_cast<unsigned char>(byte) > 127; };
    if (std::ranges::count_if(bytes.substr(0, kWindowBytes), is_high) < kHighBitsMin) return true;
  }
  return false;
}

}  // namespace

void CiphertextInvariant::Watch(sim::SimDisk& disk, Probes* probes) {
  disk.WatchWrites([this, probes](std::string_view path, ByteView file, uint64_t offset, uint64_t bytes) {
    ORRERY_PROBE_IF(probes, "faults.store.encrypted_write");
    OnWrite(path, file, offset, bytes);
  });
}

void CiphertextInvariant::OnWrite(std::string_view path, ByteView file, uint64_t offset, uint64_t bytes) {
  if (encryption::IsPlainFile(path) || bytes == 0) return;
  const auto where = [&] { return fmt::format("{} bytes at {} of {}", bytes, offset, path); };
  const ByteView written = file.substr(offset, bytes);
  if (offset < kHeaderBytes) {
    const bool is_header =
        offset == 0 && bytes <= kHeaderBytes && kHeaderMagic.starts_with(written.substr(0, kHeaderMagic.size()));
    if (!is_header) report_("only-ciphertext", where() + " are no header");
    return;
  }
  if (written.find_first_not_of('\0') == ByteView::npos) return;  // Reserved room.
  if (LooksPlain(written)) return report_("only-ciphertext", where() + " look like plain text");
  if (!file.starts_with(kHeaderMagic)) return;  // It has rotted.
  uint64_t& end = written_up_to_[Bytes(file.substr(kHeaderMagic.size(), encryption::Key::kSaltBytes))];
  if (offset < end) report_("keystream-used-once", fmt::format("{}: its key has encrypted up to {}", where(), end));
  end = offset + bytes;
}

void CiphertextInvariant::TryWrongKey(const sim::SimDisk& disk, const std::function<bool()>& open) {
  if (!disk.Peek(encryption::kKeyRecordName)) return;
  const uint64_t before = disk.mutations();
  if (open()) return report_("wrong-key-refused", "a wrong key has opened the directory");
  if (disk.mutations() != before) report_("wrong-key-refused", "a wrong key has changed the directory");
}

}  // namespace orrery::faults
