#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/fence.h"
#include "api/timestamp.h"
#include "runtime/base/bytes.h"

/// What a backup consists of. Stored: docs/internals/formats.md has the layout, and a golden test freezes it.
namespace orrery::backup {

/// XXH3 under two seeds. Detects damage, not tampering.
struct Digest {
  uint64_t high = 0;
  uint64_t low = 0;

  static Digest Of(ByteView bytes);
  /// 32 hex digits.
  std::string ToString() const;
  friend bool operator==(const Digest&, const Digest&) = default;
};

/// One object: a compressed block of rows (api/backup_rows.h).
struct Chunk {
  std::string backup;  ///< In whose folder it lies.
  Digest digest;       ///< Of the rows.
  uint64_t bytes = 0;
  uint64_t stored_bytes = 0;

  friend bool operator==(const Chunk&, const Chunk&) = default;
};

/// The rows of one key range: what is left when its layers are applied in order.
struct Segment {
  KeySpan range;
  Bytes last_key = {};  ///< Of its rows.
  uint64_t rows = 0;
  uint64_t bytes = 0;
  Digest digest = {};
  std::vector<Chunk> layers = {};  ///< None: it has no rows.

  friend bool operator==(const Segment&, const Segment&) = default;
};

/// A state of one region's raw rows that a store keeps for an unfinished backup.
struct PinnedRange {
  KeySpan range;
  uint64_t store = 0;
  uint64_t pin = 0;

  friend bool operator==(const PinnedRange&, const PinnedRange&) = default;
};

/// Never renumber.
enum class SourceKind : uint8_t { kCluster = 1, kEmbedded = 2 };

struct Manifest {
  /// A segment is at most this large, whatever a manifest says.
  static constexpr uint64_t kSegmentBytesMax = uint64_t{64} << 20;

  std::string id;
  std::string parent;  ///< Empty: a full backup.
  SourceKind kind = SourceKind::kCluster;
  std::string source;        ///< The cluster's id, or the database's directory.
  bool raw_per_key = false;  ///< Raw rows were read without a pause, each at its own time.
  uint64_t taken_ms = 0;     ///< When the source had this state; since 1970.
  Timestamp at;              ///< The same as a timestamp. Zero: the source has none.
  std::vector<KeySpan> scope;
  std::map<uint32_t, std::string> keyspaces;  ///< Names by id.
  Bytes access;                               ///< Users and roles, as the cluster exports them.
  std::map<Bytes, Bytes> etcd_keys;           ///< With their values. If there are any, the manifest has format 2.
  std::vector<Segment> segments;              ///< By key, without overlaps. Keys between them are absent.
  /// Unfinished: when it was saved. Finished: by when it had read all rows, in the cluster's time; 0: not known.
  uint64_t saved_ms = 0;

  // If either of the first two is set, the manifest has format 3.
  uint64_t history = 0;          ///< As FindHistory has chosen it.
  uint64_t era = 0;              ///< With `at` it makes a Moment.
  uint32_t keyspaces_below = 0;  ///< As KeyspaceLives::numbers_below. Zero: not known.

  // Only while it is unfinished. Then `segments` are those done so far, the empty ones included.
  uint64_t cut = 0;
  std::vector<PinnedRange> pins;
  std::vector<Segment> outdated;  ///< Done for an earlier state. They serve like a parent's.

  /// What it is a backup of, for people: "cluster 7", "cluster 7, keyspace shop", "database /var/lib/shop".
  std::string Subject() const;
  /// Whether it holds less than its source.
  bool IsPartial() const;
  /// Whether both are of the same source, and of all its keys or of the keyspace with the same number.
  bool HasSameKeysAs(const Manifest& other) const;
  /// Equal for the backups that show one subject in one history. Those of a keyspace that was created again differ.
  std::string HistoryKey() const;
  /// Smaller numbers that have no name in `keyspaces` are those of deleted keyspaces.
  uint32_t KeyspacesBelow() const;
  /// The other backups whose chunks it uses.
  std::set<std::string> Needs() const;
  friend bool operator==(const Manifest&, const Manifest&) = default;
};

Bytes EncodeManifest(const Manifest& manifest);
/// kCorruption if it is truncated, damaged or inconsistent; kVersionMismatch if a later release wrote it.
Result<Manifest> DecodeManifest(ByteView bytes);

/// "20261226-183728-123-9f3a": the UTC time of its start, so that ids sort by age, and a random part.
std::string MakeBackupId(uint64_t wall_ms, uint16_t random);
/// Milliseconds since 1970; nothing if `id` is not a backup's.
std::optional<uint64_t> TimeOfBackupId(std::string_view id);

}  // namespace orrery::backup
