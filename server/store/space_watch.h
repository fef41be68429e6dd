#pragma once

#include <map>
#include <optional>

#include "api/pd_reports.h"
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

/// The level for so many free bytes. A store that is short of space needs some more than the reserve to recover, so
/// that it does not alternate. Pure.
SpaceLevel LevelOfSpace(uint64_t free_bytes, uint64_t reserve_bytes, SpaceLevel before);

/// Keeps client load from filling the disk (SpaceLevel). While any store of its regions is short of space, it exchanges
/// levels with them all; otherwise it sends nothing. Owned by the node. Nothing here suspends.
class SpaceWatch {
 public:
  /// Begins to watch. The references outlive it. With a reserve of 0 it only measures.
  SpaceWatch(Runtime& runtime, Store& store, RpcClient& rpc, uint64_t reserve_bytes);

  void RegisterAt(RpcServer& server);

  SpaceLevel level() const { return level_; }
  /// Whether this store is short of space, or one with which it shares a region.
  bool IsAnyShort() const;
  /// Of the file system, with the reserve; nullopt if it is not known.
  std::optional<uint64_t> free_bytes() const { return free_bytes_; }
  uint64_t used_bytes() const { return used_bytes_; }
  uint64_t reserve_bytes() const { return reserve_bytes_; }
  /// As StoreReport::refilling.
  bool refilling() const { return refilling_; }
  void set_refilling(bool refilling) { refilling_ = refilling; }
  /// Fills in the capacity, the free bytes, the level, and whether the store is refilling.
  void Describe(StoreReport& report) const;

  /// Whether the leader `peer` may propose a write. kNoSpace: it adds data, and no majority has room. kBusy: it has to
  /// wait for another leader, or for a compaction.
  Status CheckWrite(const Peer& peer, bool adds_data);
  /// As StoreParts::has_room.
  bool HasRoom(const Peer& peer, ReplicaInput input);
  /// Reads the free space now, and returns the level.
  SpaceLevel Measure();

 private:
  struct Heard {
    Incarnation incarnation;  ///< Invalid for a store of release 00001bd.
    SpaceLevel level = SpaceLevel::kOk;
    Instant at;
  };

  void Run();
  void MeasureIfWritten();
  void Exchange();
  void Note(StoreId store, Incarnation incarnation, SpaceLevel level);
  Bytes Notice() const;
  bool MayUseReserve(const Peer& peer, bool is_small) const;
  /// nullopt if it does not answer.
  std::optional<SpaceLevel> LevelOf(const StoreLife& store) const;
  bool HasMajority(const Peer& peer, SpaceLevel below, bool with_self) const;

  Runtime& runtime_;
  Store& store_;
  RpcClient& rpc_;
  const uint64_t reserve_bytes_;
  SpaceLevel level_ = SpaceLevel::kOk;
  std::optional<uint64_t> free_bytes_;
  uint64_t recent_bytes_ = 0;  ///< That HasRoom has let into the reserve; it decays.
  uint64_t used_bytes_ = 0;
  uint64_t capacity_bytes_ = 0;
  uint64_t written_at_measure_ = 0;
  std::map<StoreId, Heard> others_;
  bool has_exchanged_ = false;  ///< Since a store became short of space: who has not answered does not count.
  bool refilling_ = false;
  Task exchange_;
  Task count_files_;
  Task loop_;
};

}  // namespace orrery
