#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/region.h"

namespace orrery::faults {

/// What holds of ranges, epochs and members, whatever splits, moves or fails. Told by the stores' observers what their
/// replicas hold as applied; judges at once; changes nothing.
///
///   region-map      two regions of the same version have no key in common, and of two that have, the later one lies
///                   inside of the earlier, unless a merge came between. Kinds: "overlap", and "one-store" if one
///                   store holds a key twice
///   region-merge    a region grows only by the whole of its left neighbour, to a version above both ("growth"), and
///                   that neighbour never changes again ("revived")
///   region-epoch    a replica's epoch never goes back ("back"), and one epoch names one range and one set of members
///                   ("range", "members")
///   region-lease    whoever answers a read by its lease has applied every split that anybody has applied: a child may
///                   have another leader, which writes (raft/models/split.cc). Nobody does for a merged region
///   region-store    a store that the placement driver has removed has no vote in any region, then or later
///
/// Whether the regions cover all keys is a question for when nothing changes any more: see Gap().
class RegionLaws {
 public:
  /// Called with the name of a broken law, words for people, and the kind within the law.
  using Break = std::function<void(std::string law, std::string words, std::string kind)>;

  explicit RegionLaws(Break on_broken) : break_(std::move(on_broken)) {}

  /// A replica on `store` holds this from now on.
  void OnRegion(StoreId store, const Region& region, PeerId peer);
  /// The leader there answers a read by its lease.
  void OnLeaseRead(StoreId store, RegionId region);
  /// Its replica takes part in a merge, or no longer. Returns whether that is news.
  bool OnMerging(StoreId store, RegionId region, bool merging);
  /// The store gave its replica up.
  void OnDestroyed(StoreId store, RegionId region) { held_[store].erase(region); }
  /// The placement driver has confirmed that the store is removed.
  void OnRemoved(StoreId store);
  /// The store's process has ended: what it holds is told again when it is back, as of what its disk has kept.
  void OnDown(StoreId store) { held_.erase(store); }

  /// The newest that any replica has applied, by id; without the placement driver's group.
  const std::map<RegionId, Region>& regions() const { return newest_; }
  bool WasAbsorbed(RegionId region) const { return absorbed_.contains(region); }
  /// The last state of the region that followed from `version` by splits alone; nullptr if it never existed.
  const Region* LastBeforeMerge(RegionId region, uint64_t version) const;
  bool WasMergedAt(ByteView border) const;
  /// Whether any region has ever begun in (first, last].
  bool HadBorderIn(ByteView first, ByteView last) const;
  /// The placement driver's group, likewise; without members if there is none.
  const Region& driver_group() const { return driver_group_; }
  /// How many replicas the store has, without the placement driver's.
  size_t ReplicasOn(StoreId store) const;
  /// Empty if the newest regions cover every key once, and each of their members holds exactly that, and no
  /// merge has left anything behind. Else the first thing that is wrong: usual while regions change or stores are
  /// behind.
  std::string Gap() const;

 private:
  struct Range {
    RegionId region;
    uint64_t version = 0;
    Bytes begin;
    Bytes end;
  };

  void CheckEpoch(StoreId store, const Region& region, PeerId peer);
  void CheckStore(StoreId store, const Region& region);
  void CheckMerge(const Region& region);
  bool IsMergeBetween(const Range& earlier, const Range& later) const;
  std::string MergeLeftover() const;
  void CheckRange(const Region& region);
  void CheckMembers(const Region& region);
  void CheckVoters(const Region& region);
  std::string MissingReplica(const Region& region) const;

  struct Held {
    PeerId peer;
    Region region;
    bool merging = false;
  };
  Break break_;
  std::map<StoreId, std::map<RegionId, Held>> held_;
  std::map<RegionId, Region> newest_;
  std::set<RegionId> absorbed_;
  std::set<StoreId> removed_;
  std::vector<Range> merges_;                                     ///< What each made of its target.
  std::map<std::pair<RegionId, uint64_t>, Region> before_merge_;  ///< Sources and targets, by version.
  Region driver_group_;
  std::map<std::pair<RegionId, uint64_t>, Range> ranges_;  ///< By version; every one that there ever was.
  std::map<std::pair<RegionId, uint64_t>, std::vector<RegionMember>> members_;  ///< By conf_version.
};

}  // namespace orrery::faults
