#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "api/keys.h"
#include "api/timestamp.h"
#include "runtime/base/bytes.h"
#include "runtime/base/key_span.h"

/// A restore or an import closes its key ranges to clients while it fills them
/// (docs/internals/decisions/0017-backup.md). Deleting a keyspace closes it to new data for good.
///
///   fence  := job:u64 phase:u8 start:varint commit:varint source:length-prefixed count:varint { begin end }
///   fences := count:varint { fence } count:varint { finished job:u64 } [ count:varint { deleted keyspace:u32 } ]
namespace orrery {

/// A job's phase only grows. Stored: never renumber.
enum class FencePhase : uint8_t {
  kClosed = 1,    ///< The ranges may still turn out to hold data.
  kFilling = 2,   ///< They were empty, and take the job's rows.
  kAborted = 3,   ///< The job's rows are to be erased.
  kComplete = 4,  ///< All rows are there.
  kOpen = 5,      ///< Only in changes: ends a job that is aborted or complete.
  kDeleted = 6,   ///< Only in changes, from cluster version 4 on: `job` is the number of a keyspace that is deleted.
};
/// "closed", "filling" and so on.
const char* FencePhaseName(FencePhase phase);

/// The state of one job in one region, or a change of it.
struct Fence {
  static constexpr size_t kRangesMax = 4;
  static constexpr size_t kSourceBytesMax = 256;

  uint64_t job = 0;
  FencePhase phase = FencePhase::kClosed;
  std::string source = {};           ///< What is being written, for people and for resuming.
  std::vector<KeySpan> ranges = {};  ///< All of the job's, in order, each with an end. Some may lie outside the region.
  /// Of all transactional rows that the job writes. Not zero once it was filling.
  Timestamp start = {};
  Timestamp commit = {};

  bool Overlaps(ByteView begin, ByteView end) const;
  bool Overlaps(const Fence& other) const;
  /// "job 00000000000004d2 (backup ...)".
  std::string ToString() const;
  /// kInvalidArgument naming the field.
  Status Validate() const;
  friend bool operator==(const Fence&, const Fence&) = default;
};

/// The change after which a region takes no new data of `keyspace`. Requires: it is not the default one.
Fence DeletionFence(Keyspace keyspace);

void EncodeFence(const Fence& fence, Encoder& encoder);
/// kCorruption if malformed or invalid.
Result<Fence> DecodeFence(Decoder& decoder);

/// The fences of one region: replicated, and a function of its log. Pure.
class Fences {
 public:
  static constexpr size_t kJobsMax = 16;
  /// So many ended jobs are remembered, so that late copies of their requests close nothing.
  static constexpr size_t kFinishedMax = 32;

  /// Has no effect unless the job's phase may follow from its present one. Requires: `change` is valid.
  void Apply(const Fence& change);
  /// Drops the jobs and keyspaces that have no range in [begin, end). An empty `end` is the end of all keys.
  void KeepWithin(ByteView begin, ByteView end);
  /// Takes over the fences of a merged region. The later phase of a job wins.
  void Absorb(const Fences& other);

  /// kBusy naming a job other than `except_job` that has closed any of [begin, end).
  Status CheckOpen(ByteView begin, ByteView end, uint64_t except_job = 0) const;
  Status CheckOpen(ByteView row_key) const;
  /// For rows that add data. kInvalidArgument if the row's keyspace is deleted.
  Status CheckKeyspace(ByteView row_key) const;
  /// Null if the job holds no fence here. Valid until the next change.
  const Fence* Find(uint64_t job) const;
  bool HasFinished(uint64_t job) const;
  const std::vector<Fence>& jobs() const { return jobs_; }
  const std::set<uint32_t>& deleted_keyspaces() const { return deleted_; }

  Bytes Encode() const;
  /// Without the deleted keyspaces, so that clients of every release can decode it.
  Bytes EncodeJobs() const;
  /// kCorruption if malformed.
  static Result<Fences> Decode(ByteView bytes);
  friend bool operator==(const Fences&, const Fences&) = default;

 private:
  bool MeetsOther(const Fence& fence) const;
  void Finish(uint64_t job);

  std::vector<Fence> jobs_;
  std::vector<uint64_t> finished_;  ///< The oldest first.
  std::set<uint32_t> deleted_;
};

}  // namespace orrery
