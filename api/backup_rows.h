#pragma once

#include <cstdint>
#include <optional>

#include "runtime/base/bytes.h"

/// Rows as backups store them, and as they travel to and from stores. Blocks of rows in key order can be concatenated.
///
///   block := { row }
///   row   := 0:varint key:length-prefixed                                       a deletion
///          | (expires_ms + 1):varint key:length-prefixed value:length-prefixed
namespace orrery {

/// Points into a block, or into whatever it is about to be copied from.
struct BackupRow {
  ByteView key;                   ///< Of a cluster: the row key (api/keys.h).
  std::optional<ByteView> value;  ///< Absent: the key was deleted since an earlier layer.
  uint64_t expires_ms = 0;        ///< Since 1970; 0: never.

  friend bool operator==(const BackupRow&, const BackupRow&) = default;
};

inline void AppendBackupRow(const BackupRow& row, Bytes& block) {
  Encoder encoder(block);
  encoder.Varint(row.value ? row.expires_ms + 1 : 0).LengthPrefixed(row.key);
  if (row.value) encoder.LengthPrefixed(*row.value);
}

/// Walks a block, which outlives it.
class BackupRowReader {
 public:
  explicit BackupRowReader(ByteView block) : decoder_(block) {}

  /// Nothing at the end, and where the block is malformed: ask status().
  std::optional<BackupRow> Next() {
    if (decoder_.AtEnd() || !decoder_.ok()) return std::nullopt;
    const uint64_t tag = decoder_.Varint();
    BackupRow row{.key = decoder_.LengthPrefixed(), .value = std::nullopt};
    if (tag != 0) {
      row.value = decoder_.LengthPrefixed();
      row.expires_ms = tag - 1;
    }
    return decoder_.ok() ? std::optional(row) : std::nullopt;
  }
  /// Once Next has returned nothing: kCorruption if that was not the end.
  Status status() const { return decoder_.Finish("backup rows"); }
  /// Bytes behind the last row returned.
  size_t remaining() const { return decoder_.remaining(); }

 private:
  Decoder decoder_;
};

}  // namespace orrery
