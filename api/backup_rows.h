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

/// A row key begins with its mode and its keyspace, which take this many bytes and are not encoded.
inline constexpr size_t kRowPrefixBytes = 4;

/// One row of a backup. It does not own its key and value, which point into a block or into the source of the row.
struct BackupRow {
  ByteView key;                   ///< In a backup of a cluster, this is the row key (api/keys/keys.h).
  std::optional<ByteView> value;  ///< Absent if the key was deleted since an earlier layer of the backup.
  uint64_t expires_ms = 0;        ///< The expiry time in milliseconds since 1970; 0 if the row never expires.

  friend bool operator==(const BackupRow&, const BackupRow&) = default;
};

inline void AppendBackupRow(const BackupRow& row, Bytes& block) {
  Encoder encoder(block);
  encoder.Varint(row.value ? row.expires_ms + 1 : 0).LengthPrefixed(row.key);
  if (row.value) encoder.LengthPrefixed(*row.value);
}

/// Iterates over the rows of a block, which must outlive it.
class BackupRowReader {
 public:
  explicit BackupRowReader(ByteView block) : decoder_(block) {}

  /// Returns the next row; nullopt at the end or at malformed bytes, which status() tells apart.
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
  /// Call it after Next has returned nullopt. Fails with kCorruption if the block was malformed.
  Status status() const { return decoder_.Finish("backup rows"); }
  /// The number of bytes after the last row returned.
  size_t remaining() const { return decoder_.remaining(); }

 private:
  Decoder decoder_;
};

}  // namespace orrery
