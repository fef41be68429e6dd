#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "raft/region/observer.h"
#include "runtime/base/ids.h"

namespace orrery::faults {

/// The law of reads, as clients are promised it: the answer shows everything that was acknowledged to anybody before
/// the read came to its store. It is judged where answers leave a store, and does not ask how long the store took: a
/// read from the disk may take longer than a lease.
///
/// A leader may acknowledge what it has applied. So this sees a stale answer even if nobody wrote to its key. It also
/// sees an answer that is right only by luck, because no lease or quorum has confirmed the leader since the read came.
class ReadLaw {
 public:
  /// Somebody who leads has applied the entry at `index`.
  void OnLeaderApplied(RegionId region, LogIndex index);
  /// A lease or a quorum has confirmed that the replica on `store` leads. RaftLaws judges whether that is true.
  void OnConfirmed(StoreId store, RegionId region) { ++confirmations_[{store, region}]; }
  /// What Check needs to know of a read that comes to `store` now.
  ReadArrival Arrival(StoreId store, RegionId region) const;
  /// An answer leaves `store`, read from the state as of `applied`. Empty if that is right, else what is wrong.
  std::string Check(StoreId store, RegionId region, ReadArrival came, LogIndex applied) const;

 private:
  std::map<RegionId, LogIndex> acknowledged_;
  std::map<std::pair<StoreId, RegionId>, uint64_t> confirmations_;
};

}  // namespace orrery::faults
