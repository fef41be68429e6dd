#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "pd/coordinator.h"
#include "pd/state/pd_state.h"
#include "runtime/base/random.h"

namespace orrery::testing {

/// A cluster reduced to what the placement driver can see of it: stores that live and die, regions with members,
/// leaders and sizes, and messages that come late, twice, out of order or never. Time goes by the second. A coordinator
/// drives it, and loses its memory whenever the placement driver's leader changes.
class ModelCluster {
 public:
  struct Options {
    uint64_t stores = 5;
    uint64_t hosts = 5;  ///< Store N stands on host N modulo this.
    uint64_t regions = 10;
    uint32_t replicas = 3;
    bool shards = false;  ///< The stores of a host are its shards, in the order in which they were added.
  };

  ModelCluster(uint64_t seed, const Options& options);

  /// Goes on for so many seconds. While it is rough, messages are lost, stores crash and come back, leaders change, of
  /// regions and of the placement driver, and regions split.
  void Run(int steps, bool rough);
  /// Restarts all stores but those that are gone for good, and runs smoothly until nothing was under way for ten
  /// minutes. False if that does not happen within `steps`.
  bool Settle(int steps);

  /// The store never comes back, or comes back without its data.
  void Lose(StoreId store);
  void LoseDisk(StoreId store);
  void Drain(StoreId store);
  /// One more.
  StoreId AddStore(uint64_t host);

  const std::map<RegionId, RegionReport>& regions() const { return regions_; }
  const Coordinator& coordinator() const { return *coordinator_; }
  const PdState& state() const { return state_; }
  std::string HostOf(StoreId store) const;
  bool IsAlive(StoreLife life) const;
  Instant now() const { return now_; }
  /// How many operators ended, over all leaders of the placement driver.
  uint64_t ended() const { return ended_before_ + coordinator_->operators().history().size(); }

 private:
  struct Store {
    StoreRecord record;
    bool is_alive = true;
    bool is_lost = false;
    Instant back_at;  // If it has crashed.
  };
  struct Told {
    Instruction instruction;
    StoreId leader;
  };
  struct Message {
    Instant at;
    std::variant<StoreReport, RegionReport, Told> content;
  };

  void NextSecond(bool rough);
  void Disturb();
  void Report();
  void Deliver();
  void Receive(const StoreReport& report);
  void Receive(const RegionReport& report);
  void Receive(const Told& told);
  void Do(const Step& step, RegionReport& region);
  void AddMember(RegionReport& region, StoreLife life);
  void Elect(RegionReport& region);
  void SplitAt(RegionReport& region, const Bytes& key);
  void CatchUp(RegionReport& region);
  bool HasMajority(const Region& region) const;
  void Send(std::variant<StoreReport, RegionReport, Told> content);
  void Record(PdCommand command);
  void ChangePdLeader();

  Random random_;
  std::optional<std::map<uint64_t, uint32_t>> shards_;  // How many each host has.
  bool rough_ = false;
  Instant now_ = Instant::FromNanos(0);
  LogIndex index_;
  uint64_t next_region_ = kFirstFreeId;
  uint64_t next_peer_ = 100;
  std::map<StoreId, Store> stores_;
  std::map<RegionId, RegionReport> regions_;
  std::map<RegionId, uint64_t> bytes_;  // What each holds, about.
  std::map<PeerId, Instant> caught_up_at_;
  std::vector<Message> messages_;
  PdState state_;
  std::optional<Coordinator> coordinator_;
  uint64_t ended_before_ = 0;
};

}  // namespace orrery::testing
