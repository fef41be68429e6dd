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

/// The description of a backup's contents. It is stored: docs/internals/formats.md has the layout, and a golden test
/// freezes it.
namespace orrery::backup {

/// A 128-bit checksum, made of XXH3 hashes with two seeds. It detects damage, but not tampering.
struct Digest {
  uint64_t high = 0;
  uint64_t low = 0;

  static Digest Of(ByteView bytes);
  /// Formats the digest as 32 hexadecimal digits.
  std::string ToString() const;
  friend bool operator==(const Digest&, const Digest&) = default;
};

/// Describes one stored object: a compressed block of rows (api/backup_rows.h).
struct Chunk {
  std::string backup;  ///< The id of the backup in whose folder the object lies.
  Digest digest;       ///< The digest of the uncompressed rows.
  uint64_t bytes = 0;
  uint64_t stored_bytes = 0;

  friend bool operator==(const Chunk&, const Chunk&) = default;
};

/// Describes the rows of one key range, which are the result of applying its layers in order.
struct Segment {
  KeySpan range;
  Bytes last_key = {};  ///< The key of the last row; empty if there are no rows.
  uint64_t rows = 0;
  uint64_t bytes = 0;
  Digest digest = {};
  std::vector<Chunk> layers = {};  ///< The chunks to apply, the oldest first; empty if there are no rows.

  friend bool operator==(const Segment&, const Segment&) = default;
};

/// A state of one region's raw rows that a store keeps for an unfinished backup.
struct PinnedRange {
  KeySpan range;
  uint64_t store = 0;
  uint64_t pin = 0;

  friend bool operator==(const PinnedRange&, const PinnedRange&) = default;
};

/// The kind of database that was backed up. These values are stored: never renumber them.
enum class SourceKind : uint8_t { kCluster = 1, kEmbedded = 2 };

/// Describes one backup: its source, the state that it shows, and the chunks that hold its rows.
struct Manifest {
  /// The largest chunk that is accepted, uncompressed, whatever a manifest says.
  static constexpr uint64_t kSegmentBytesMax = uint64_t{64} << 20;

  std::string id;
  std::string parent;  ///< The id of the parent backup; empty for a full backup.
  SourceKind kind = SourceKind::kCluster;
  std::string source;        ///< The cluster's id, or the database's directory.
  bool raw_per_key = false;  ///< True if raw rows were read without pausing writes, so that they are not one state.
  uint64_t taken_ms = 0;     ///< When the source had this state, in milliseconds since 1970.
  Timestamp at;              ///< The timestamp of this state; zero if the source has no timestamps.
  std::vector<KeySpan> scope;
  std::map<uint32_t, std::string> keyspaces;  ///< The keyspace names by number.
  Bytes access;                               ///< Users and roles, as the cluster exports them.
  /// The keys of etcd's API with their values. If there are any, the manifest needs format 2.
  std::map<Bytes, Bytes> etcd_keys;
  std::vector<Segment> segments;  ///< Sorted by key, without overlaps. The ranges between them hold no keys.
  /// In milliseconds since 1970. For an unfinished backup, when it was last saved. For a finished one, the cluster's
  /// time by which all rows were read, or 0 if that is unknown.
  uint64_t saved_ms = 0;

  // If `history` or `era` is not zero, the manifest has format 3, which adds these three fields.
  uint64_t history = 0;  ///< The id of the cluster's timeline, as FindHistory chose it.
  uint64_t era = 0;      ///< The PD leadership id that forms a Moment with `at`; 0 if unknown.
  /// Below cluster version 5, every smaller number has been a keyspace's, and no other. 0 if unknown.
  uint32_t keyspaces_below = 0;
  /// From cluster version 5 on, the numbers of the deleted keyspaces. If it is set, the manifest has format 4.
  std::optional<std::set<uint32_t>> deleted_keyspaces;

  // These are set only while the backup is unfinished. `segments` then holds those done so far, even empty ones.
  uint64_t cut = 0;
  std::vector<PinnedRange> pins;
  /// Segments copied from an earlier state of the source. They are reused like a parent's.
  std::vector<Segment> outdated;

  /// Names the source for messages: "cluster 7", "cluster 7, keyspace shop", "database /var/lib/shop".
  std::string Subject() const;
  /// Whether the backup covers only a part of its cluster's keys.
  bool IsPartial() const;
  /// Whether both backups have the same source, and cover either all its keys or the keyspace with the same number.
  bool HasSameKeysAs(const Manifest& other) const;
  /// A key that is equal for backups with the same Subject and history. It changes if a keyspace is created again.
  std::string HistoryKey() const;
  /// A bound on the numbers that were counted up. A smaller one has a name in `keyspaces`, or its keyspace was deleted.
  uint32_t KeyspacesBelow() const;
  /// The ids of the other backups whose chunks this one uses.
  std::set<std::string> Needs() const;
  friend bool operator==(const Manifest&, const Manifest&) = default;
};

Bytes EncodeManifest(const Manifest& manifest);
/// kCorruption if it is truncated, damaged or inconsistent; kVersionMismatch if a later release wrote it.
Result<Manifest> DecodeManifest(ByteView bytes);

/// Returns an id such as "20261226-183728-123-9f3a": the UTC start time, so that ids sort by age, and a random part.
std::string MakeBackupId(uint64_t wall_ms, uint16_t random);
/// The start time in a backup's id, in milliseconds since 1970; nullopt if `id` is not a valid id.
std::optional<uint64_t> TimeOfBackupId(std::string_view id);

}  // namespace orrery::backup
