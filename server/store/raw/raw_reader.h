#pragma once

#include <optional>
#include <vector>

#include "api/proto/kvrpcpb.pb.h"
#include "raft/kv/known_time.h"
#include "raft/kv/raw_store.h"
#include "raft/kv/raw_value.h"
#include "raft/region/observer.h"
#include "raft/region/region_snapshot.h"
#include "runtime/base/callback.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task_group.h"
#include "server/store/raw/read_budget.h"
#include "server/store/request_controls.h"

namespace orrery {

struct Runtime;
class RawReader;
class Store;
class Traffic;
class VersionGate;

/// What a raw read is answered from: the rows of one region, and its clock as of the same position of the log.
struct RawState {
  RegionSnapshot snapshot;
  /// Absent while the replica is between two states (Peer::settled): rows that never expire can be read all the same.
  std::optional<uint64_t> clock_ms;
  ReadArrival came;
  /// For the observer: what the engine had applied when the snapshot was taken, if that was in memory.
  std::optional<LogIndex> stored_applied;
};

/// The rows of one state that are present. For fibers: all suspends. Errors are those of the disk, and end the process;
/// or kBusy, where a fence closes the keys.
class RawView {
 public:
  Result<std::optional<Bytes>> Get(ByteView row_key);
  /// Calls `visit` for each row of [begin, end) that lies in the region, in order or backwards, until it answers false.
  Status Walk(ByteView begin, ByteView end, bool reverse, FunctionRef<bool(ByteView row_key, ByteView value)> visit);
  /// Like Walk, but also in a deleted keyspace, whose rows have to be found to be erased.
  Status WalkAnyKeyspace(ByteView begin, ByteView end, bool reverse, FunctionRef<bool(ByteView, ByteView)> visit);

  const Region& region() const { return state_.snapshot.region(); }

 private:
  friend class RawReader;
  RawView(const RawReader& reader, const RawState& state, bool time_logged)
      : reader_(reader), state_(state), time_logged_(time_logged) {}

  Result<std::optional<ByteView>> Present(ByteView row_key, ByteView stored);

  const RawReader& reader_;
  const RawState& state_;
  const bool time_logged_;
  ReadProgress progress_;
  bool time_first_ = false;  ///< A row has expired by a time that is not logged: nothing that was read counts.
};

/// Gives linearizable states of regions to raw reads, and says which rows count as absent. Owned by the service; all
/// that it is made of outlives it.
///
/// A row has expired when the region's clock says so, for all replicas and future leaders alike. Where this store knows
/// a later time by which it has, that time goes into the log first, and the read begins anew on the state behind it.
class RawReader {
 public:
  struct Parts {
    Runtime& runtime;
    Store& store;
    RawStore& raw;
    const KnownTime& time;
    Traffic& traffic;
    size_t slow_reads_max;
    size_t read_bytes_max;  ///< Of point reads that wait for the disk, and of scans and batches, each.
    RequestControls controls;
    const VersionGate& gate;
  };
  explicit RawReader(const Parts& parts);

  /// A state of the region that the context names, in the version that it names, which includes all that was
  /// acknowledged before the call. Errors as FindAddressed and Peer::Read. Suspends.
  Result<RawState> Await(const kvrpcpb::Context& context, Deadline deadline);
  /// Calls `read` with the rows of such a state; maybe twice, and only the second time counts. If it exhausts a limit,
  /// the error is that of RequestControls::split_for_read, or else kInvalidArgument. Suspends.
  Status Read(const kvrpcpb::Context& context, Deadline deadline, FunctionRef<Status(RawView&)> read);

  /// Whether a request may read these rows now: Traffic::Admit, but from leaders, for others only tell who leads.
  Status Admit(const kvrpcpb::Context& context, const std::vector<Bytes>& row_keys, Bytes& about);

  /// The present value of one row, or nothing. Both are valid during the call only.
  using ValueDone = Callback<void(const Result<std::optional<RawValue>>& value, ByteView row_key)>;
  /// Calls `done` from within the call where memory answers, else from a fiber that waits for the disk. Does not
  /// suspend.
  void Get(const kvrpcpb::Context& context, Bytes row_key, Deadline deadline, ValueDone done);

  enum class Life : uint8_t { kPresent, kExpired, kTimeFirst };
  /// kTimeFirst: it has expired, but the region's clock does not say so yet: LogTime, then read again. kUnavailable:
  /// the state has no clock.
  Result<Life> Judge(const RawState& state, const RawValue& value) const;
  /// Suspends.
  Status LogTime(RegionId region, Deadline deadline);

  /// The answer is about to leave.
  void OnAnswered(const RawState& state) const;
  /// A row could not be read, or not be understood: the replica must not lead, and the process ends. What the client is
  /// told.
  Status StopStore(const Status& why) const;

  /// For reads that may wait for the disk.
  TaskGroup& fibers() { return fibers_; }
  /// For scans and batches. Point reads have their own, so that they never wait behind a long scan.
  ReadBudget& range_budget() { return range_budget_; }

 private:
  struct PointRead {
    RegionId region;
    uint64_t version = 0;
    Bytes row_key;
    Deadline deadline;
    ValueDone done;
    bool time_logged = false;
    Instant began = {};
    Instant confirmed = {};  ///< When it got its state.

    void Tell(const Result<std::optional<RawValue>>& value) { done(value, row_key); }
  };
  struct Target {
    RegionId region;
    uint64_t version = 0;  ///< 0: any.
  };

  template <class Done>
  void Take(const Target& target, Deadline deadline, Done done);
  Result<RawState> StateOf(const Target& target, ReadArrival came, Result<RegionSnapshot> snapshot);
  void Read(PointRead read);
  void Answer(PointRead read, RawState state);
  void AnswerSlowly(PointRead read, RawState state);
  void AnswerWith(PointRead read, const RawState& state, const std::optional<Bytes>& stored);
  void ReadBehindTime(PointRead read);

  ReadBudget point_budget_;
  ReadBudget range_budget_;
  Parts parts_;
  TaskGroup fibers_;
};

}  // namespace orrery
