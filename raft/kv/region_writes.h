#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "raft/kv/known_time.h"
#include "raft/kv/log_end.h"
#include "raft/region/leadership.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class Probes;
class Process;

/// Puts `desired` into a row if its present value is `expected`. Absent values stand for "no row".
struct RowSwap {
  Bytes row_key;
  std::optional<Bytes> expected;  ///< As the client knows it.
  std::optional<Bytes> desired;   ///< As it is stored (raw_value.h).
};

/// Decides about the raw writes of one region while this store leads it: reads and compares first, then proposes plain
/// changes of rows. Owned by RawStore; lives as long as the leadership.
///
/// Nothing suspends. Plain writes read nothing. A comparison builds on what is in flight, else on the applied state; if
/// that is not in memory, a fiber reads it from the disk while a latch keeps all other writes of the row waiting.
///
/// Answers may come from within the call. Errors: kBusy (too much is under way, or a fence), kUnavailable (a pause;
/// the region is just changing, or its leader), kNotLeader, kEpochNotMatch (the region does not hold all of the rows),
/// kInvalidArgument (a name that no write can have): certainly no effect by this request; kNotFound (the name is
/// forgotten) and kUnknownOutcome.
class RegionWrites {
 public:
  struct Parts {
    const KnownTime& time;
    TaskGroup& reads;  ///< Comparisons that wait for the disk.
    Process& process;
    Probes& probes;
  };

  /// All of them outlive it. `applied` is the memory of the region's DataMachine.
  RegionWrites(Leadership& leadership, const WriteMemory& applied, const Parts& parts);
  RegionWrites(const RegionWrites&) = delete;
  RegionWrites& operator=(const RegionWrites&) = delete;

  /// Changes all `rows` or none; values as they are stored. A repeat with the same `id` has no second effect and gets
  /// the answer of the first.
  void Write(const WriteId& id, std::vector<RowChange> rows, Deadline deadline, WriteDone done);
  void CompareAndSwap(const WriteId& id, RowSwap swap, Deadline deadline, WriteDone done);
  /// Refuses a write for good, unless it is a repeat, which gets the answer of the first. It is logged like a failed
  /// comparison, so that no copy of the request takes effect later. Requires: id.named().
  void Refuse(const WriteId& id, Bytes row_key, Deadline deadline, WriteDone done);

  /// Moves the region's clock on to what this store knows now; `done` is called once it is applied. Before a read says
  /// that a row is expired which the region's clock still shows, its caller has to wait for this: else the next leader
  /// might show the row again.
  void LogTime(WriteDone done);

  /// Removes those of the rows whose values have expired by the region's clock. What could not be told without waiting,
  /// or is just being written, stays.
  void RemoveExpired(std::vector<Bytes> row_keys, WriteDone done);

  /// The time from which the life of a new value counts: never behind the region's clock. Milliseconds since 1970; 0:
  /// this store has not learned the time since it started. The region's clock alone may be arbitrarily old.
  uint64_t now_ms() const { return parts_.time.ms() == 0 ? 0 : std::max(parts_.time.ms(), log_end_.clock_ms()); }
  /// Refuses new writes with kUnavailable for as long as the result, or that of another call, is kept.
  [[nodiscard]] std::shared_ptr<void> Pause();
  /// Whether no write is in flight.
  bool idle() const { return log_end_.in_flight() == 0; }

  /// How many writes wait for a value from the disk.
  size_t waiting() const;

  /// The leadership tells of a new range or new members.
  void OnRegionChanged() { log_end_.Doubt(); }
  /// The leadership ends: answers those that wait for a latch. What was proposed has its answers already.
  void End();

 private:
  struct Request {
    WriteId id;
    std::vector<RowChange> rows;
    bool compares = false;  ///< Then there is one row.
    bool refused = false;
    std::optional<Bytes> expected;
    Deadline deadline;
    WriteDone done;
  };
  using Stored = std::optional<Bytes>;
  /// Writes that wait for the disk to tell the row's value, in order of arrival. The first is a comparison and asked.
  using Latch = std::deque<Request>;

  /// `stored` is the row's value if it was just read under a latch.
  void Submit(Request request, const Stored* stored = nullptr);
  Status Check(const Request& request) const;
  Status CheckOpen(ByteView row_key) const;
  void KeepClock();
  void ProposeClock(uint64_t ms, WriteDone done);
  bool AnswerRepeat(Request& request);
  Latch* FindLatch(const Request& request);

  void Compare(Request request, const Stored* stored);
  void Decide(Request request, std::optional<ByteView> stored);
  Result<std::optional<ByteView>> Present(std::optional<ByteView> stored);
  void ReadUnderLatch(Request request, RegionSnapshot snapshot);
  void OnRead(const Bytes& row_key, uint64_t version, Result<Stored> stored);

  bool HasExpired(const RegionSnapshot& state, const Bytes& row_key);
  void Propose(Request request);
  void ProposeFailure(Request request, std::optional<Bytes> present);
  void ProposeRefusal(Request request);
  void Append(PendingWrite write, Bytes command);
  void OnFate(uint64_t place, const Result<ApplyOutcome>& outcome);

  Leadership& leadership_;
  Parts parts_;
  LogEnd log_end_;
  std::weak_ptr<void> pause_;
  std::map<Bytes, Latch, std::less<>> latches_;
  /// Fibers that read hold on to it weakly: they may outlive the leadership.
  std::shared_ptr<RegionWrites*> self_ = std::make_shared<RegionWrites*>(this);
};

}  // namespace orrery
