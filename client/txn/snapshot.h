#pragma once

#include <map>
#include <optional>
#include <vector>

#include "api/timestamp.h"
#include "client/kv_types.h"
#include "client/txn/lock_resolver.h"

namespace orrery {

/// A range of transactional keys: [begin, end), without `end` to the end of all keys.
struct TxnRange {
  Bytes begin;
  std::optional<Bytes> end;
  uint32_t limit = kScanPairsMax;  ///< At least 1.
  bool reverse = false;            ///< From the end of the range backwards.
  bool keys_only = false;
  uint32_t head_bytes = 0;  ///< As in ValueHeads.
};

/// Lets stores cut long values, for readers who need only their beginning. A value of exactly `head_bytes` may have
/// been cut; any other is whole. Older stores cut nothing.
struct ValueHeads {
  uint32_t head_bytes = 0;   ///< 0: nothing is cut.
  uint32_t whole_bytes = 0;  ///< Values stay whole while they fit into so many bytes together.
};

/// What stores compute over the keys themselves: see coprocessor.Request.
struct Computation {
  /// The keys [begin, end).
  struct Range {
    Bytes begin;
    Bytes end;
  };
  int64_t type = 0;
  Bytes data;
  std::vector<Range> ranges;  ///< In order. None overlaps another.
  uint64_t page_rows = 0;     ///< About so many in an answer, if the request allows it; 0: all of a region.
  bool reverse = false;       ///< Regions are asked from the last key down. Set it if `data` scans in that direction.
};

/// Everything that was committed up to one timestamp, and nothing else: however often and in whatever order it is read,
/// it says the same. Many fibers may share one. All functions suspend: they wait for transactions that may have
/// committed earlier. Errors: kTimeout; kInvalidArgument, also where the versions of that time have been deleted.
class Snapshot {
 public:
  /// The references outlive the snapshot. `at` was given out by the placement driver.
  Snapshot(RegionCaller& regions, LockResolver& resolver, Timestamp at)
      : regions_(regions), resolver_(resolver), at_(at) {}

  Timestamp at() const { return at_; }
  /// Requires: nothing was read yet. Does not suspend.
  void MoveTo(Timestamp at) { at_ = at; }
  /// Whether Get, BatchGet or Scan was refused because the GC safe point has passed at(). Does not suspend.
  bool too_old() const { return too_old_; }

  /// nullopt: there is none.
  Result<std::optional<Bytes>> Get(const Bytes& key, Deadline deadline);
  /// Those that exist.
  Result<std::map<Bytes, Bytes>> BatchGet(const std::vector<Bytes>& keys, Deadline deadline);
  /// As BatchGet, but long values may be cut.
  Result<std::map<Bytes, Bytes>> BatchGetHeads(const std::vector<Bytes>& keys, ValueHeads heads, Deadline deadline);
  /// In the order of the scan, at most range.limit.
  Result<std::vector<KeyValue>> Scan(TxnRange range, Deadline deadline);
  /// One answer for each region or page, in the direction of the computation.
  Result<std::vector<Bytes>> Compute(Computation computation, Deadline deadline);
  /// The same, giving each answer to `take` as it comes. That returns the deadline from then on, or an error that ends
  /// it.
  Status ComputeEach(Computation computation, Deadline deadline, FunctionRef<Result<Deadline>(Bytes)> take);

 private:
  using Locks = std::vector<kvrpcpb::LockInfo>;

  /// Notes a lock that is in the way; other errors are final.
  Status Note(const kvrpcpb::KeyError& error, Locks& locks);
  /// Repeats `attempt`, which collects the locks that it met, until it meets none.
  Status UntilClear(FunctionRef<Status(Locks&)> attempt, Deadline deadline);
  /// One page of one region. `*ended`: the region has no more.
  Status ScanPage(const RegionCaller::Route& route, const TxnRange& part, std::vector<KeyValue>& pairs, bool* ended,
                  Deadline deadline);
  /// Takes off `part` what the answer is about.
  Status ComputeInRegion(const RegionCaller::Route& route, Computation& part, Bytes& answer, Deadline deadline);

  RegionCaller& regions_;
  LockResolver& resolver_;
  Timestamp at_;
  KnownLocks known_;
  bool too_old_ = false;
};

}  // namespace orrery
