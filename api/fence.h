#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "api/keys/keys.h"
#include "api/timestamp.h"
#include "runtime/base/bytes.h"
#include "runtime/base/key_span.h"

/// A *fence* closes key ranges to clients while a restore or an import, called a *job*, fills them
/// (docs/internals/decisions/0017-backup.md). Deleting a keyspace closes it to reads and new data permanently.
///
///   fence  := job:u64 phase:u8 start:varint commit:varint source:length-prefixed count:varint { begin end }
///   fences := count:varint { fence } count:varint { finished job:u64 }
///             [ count:varint { deleted keyspace:u32 } [ count:varint { dropped keyspace:u32 } ] ]
namespace orrery {

/// The phases of a job, which only advance. These values are stored: never renumber them.
enum class FencePhase : uint8_t {
  kClosed = 1,    ///< The ranges are closed, but not yet known to be empty.
  kFilling = 2,   ///< The ranges were found empty, and accept the job's rows.
  kAborted = 3,   ///< The job's rows are to be erased.
  kComplete = 4,  ///< All of the job's rows are written.
  kOpen = 5,      ///< Used only in changes. It ends a job that is aborted or complete.
  /// Used only in changes, from cluster version 4 on. It deletes the keyspace whose number is in Fence::job.
  kDeleted = 6,
  /// As kDeleted, from cluster version 5 on. It also drops the keyspace's rows in the region, which ignores all later
  /// ones. In the log, Fence::commit is the time at which feeds are told of that, or zero if there were no versions.
  kDropped = 7,
};
/// The name of a phase for messages: "closed", "filling" and so on.
const char* FencePhaseName(FencePhase phase);

/// The state of one job in one region, or a requested change of that state.
struct Fence {
  static constexpr size_t kRangesMax = 4;
  static constexpr size_t kSourceBytesMax = 256;

  uint64_t job = 0;
  FencePhase phase = FencePhase::kClosed;
  /// Names the data that is being written, for messages and to recognize a job that can be resumed.
  std::string source = {};
  /// All ranges of the job, in order, each with an end. Some may lie outside the region.
  std::vector<KeySpan> ranges = {};
  /// The start and commit timestamps of all transactional rows that the job writes. Zero before the phase kFilling.
  Timestamp start = {};
  Timestamp commit = {};

  bool Overlaps(ByteView begin, ByteView end) const;
  bool Overlaps(const Fence& other) const;
  /// Names the job for messages, as in "job 00000000000004d2 (backup ...)".
  std::string ToString() const;
  /// Fails with kInvalidArgument, saying which field is wrong.
  Status Validate() const;
  friend bool operator==(const Fence&, const Fence&) = default;
};

/// Returns the change after which a region accepts no new data of `keyspace`. Requires: it is not the default keyspace.
/// `phase` is kDeleted or kDropped.
Fence DeletionFence(Keyspace keyspace, FencePhase phase = FencePhase::kDeleted);

void EncodeFence(const Fence& fence, Encoder& encoder);
/// kCorruption if malformed or invalid.
Result<Fence> DecodeFence(Decoder& decoder);

/// The fences of one region. They are replicated, and depend only on the region's log. Pure.
class Fences {
 public:
  static constexpr size_t kJobsMax = 16;
  /// The number of ended jobs that are remembered, so that late duplicates of their requests close nothing.
  static constexpr size_t kFinishedMax = 32;

  /// Applies `change`, unless its phase cannot follow the job's current one. Requires: `change` is valid.
  void Apply(const Fence& change);
  /// Drops the jobs and keyspaces that have no range in [begin, end). An empty `end` is the end of all keys.
  void KeepWithin(ByteView begin, ByteView end);
  /// Takes over the fences of a merged region. The later phase of a job wins.
  void Absorb(const Fences& other);

  /// Fails with kBusy, naming the job, if any job other than `except_job` has closed a part of [begin, end).
  Status CheckOpen(ByteView begin, ByteView end, uint64_t except_job = 0) const;
  Status CheckOpen(ByteView row_key) const;
  /// Checks a read, or a write that adds data. Fails with kInvalidArgument if the row's keyspace is deleted.
  Status CheckKeyspace(ByteView row_key) const;
  /// Whether the row's keyspace is in the phase kDropped.
  bool IsDropped(ByteView row_key) const { return !dropped_.empty() && dropped_.contains(KeyspaceOfRow(row_key).id); }
  /// Returns the job's fence, or null if it has none in this region. The pointer is valid until the next change.
  const Fence* Find(uint64_t job) const;
  bool HasFinished(uint64_t job) const;
  const std::vector<Fence>& jobs() const { return jobs_; }
  const std::set<uint32_t>& deleted_keyspaces() const { return deleted_; }

  Bytes Encode() const;
  /// Like Encode, but without the deleted keyspaces, so that clients of every release can decode it.
  Bytes EncodeJobs() const;
  /// kCorruption if malformed.
  static Result<Fences> Decode(ByteView bytes);
  friend bool operator==(const Fences&, const Fences&) = default;

 private:
  bool MeetsOther(const Fence& fence) const;
  void Finish(uint64_t job);

  std::vector<Fence> jobs_;
  std::vector<uint64_t> finished_;  ///< The ids of recently ended jobs, the oldest first.
  std::set<uint32_t> deleted_;
  std::set<uint32_t> dropped_;  ///< A part of `deleted_`.
};

}  // namespace orrery
