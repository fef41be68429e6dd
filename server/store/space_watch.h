#pragma once

#include <map>
#include <optional>

#include "api/pd/pd_reports.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task.h"

namespace orrery {

class Peer;
class RpcClient;
class RpcServer;
class Store;
struct ReplicaInput;
struct Runtime;

/// Returns the space level for `free_bytes`, given the previous level `before`. To leave kLow or kCritical, a store
/// needs an eighth of the reserve more than the threshold, so that the level does not oscillate. kExhausted ends at its
/// threshold. Pure.
SpaceLevel LevelOfSpace(uint64_t free_bytes, uint64_t reserve_bytes, SpaceLevel before);

/// Monitors free disk space, and keeps client writes from filling the disk (SpaceLevel). While any store that shares a
/// region with this one is short of space, it exchanges levels with all of them; otherwise it sends nothing. Owned by
/// the node. No public function suspends.
class SpaceWatch {
 public:
  /// Starts monitoring. With a reserve of 0 it only measures. The references must outlive this object.
  SpaceWatch(Runtime& runtime, Store& store, RpcClient& rpc, uint64_t reserve_bytes);

  void RegisterAt(RpcServer& server);

  SpaceLevel level() const { return level_; }
  /// Returns true if this store, or one with which it shares a region, is short of space.
  bool IsAnyShort() const;
  /// The free bytes of the file system, including the reserve; nullopt if they are unknown.
  std::optional<uint64_t> free_bytes() const { return free_bytes_; }
  uint64_t used_bytes() const { return used_bytes_; }
  uint64_t reserve_bytes() const { return reserve_bytes_; }
  /// True if the store deleted its damaged data for lack of space and still lacks replicas (StoreReport::refilling).
  bool refilling() const { return refilling_; }
  void set_refilling(bool refilling) { refilling_ = refilling; }
  /// Fills in the capacity, the free bytes, the level, and whether the store is refilling.
  void Describe(StoreReport& report) const;

  /// Checks that the leader `peer` may propose a write. Returns kNoSpace if the write adds data and no majority has
  /// free space, and kBusy if it has to wait for another leader or for a compaction.
  Status CheckWrite(const Peer& peer, bool adds_data);
  /// Returns true if the replica `peer` has the disk space to accept `input`. It implements StoreParts::has_room.
  bool HasRoom(const Peer& peer, ReplicaInput input);
  /// Reads the free space now, and returns the level.
  SpaceLevel Measure();

 private:
  struct Heard {
    Incarnation incarnation;  ///< Invalid for a store of release 0.1.0.
    SpaceLevel level = SpaceLevel::kOk;
    Instant at;
  };

  void Run();
  void MeasureIfWritten();
  void Exchange();
  void Note(StoreId store, Incarnation incarnation, SpaceLevel level);
  Bytes Notice() const;
  bool MayUseReserve(const Peer& peer, bool is_small) const;
  /// Returns the space level of `store`; nullopt if it does not answer or has another incarnation.
  std::optional<SpaceLevel> LevelOf(const StoreLife& store) const;
  bool HasMajority(const Peer& peer, SpaceLevel below, bool with_self) const;

  Runtime& runtime_;
  Store& store_;
  RpcClient& rpc_;
  const uint64_t reserve_bytes_;
  SpaceLevel level_ = SpaceLevel::kOk;
  std::optional<uint64_t> free_bytes_;
  /// The bytes that HasRoom has recently admitted into the reserve. The count halves at each poll.
  uint64_t recent_bytes_ = 0;
  uint64_t used_bytes_ = 0;
  uint64_t capacity_bytes_ = 0;
  uint64_t written_at_measure_ = 0;
  std::map<StoreId, Heard> others_;
  /// True once levels were exchanged during this shortage. From then on, stores that have not answered do not count.
  bool has_exchanged_ = false;
  bool refilling_ = false;
  Task exchange_;
  Task count_files_;
  Task loop_;
};

}  // namespace orrery
