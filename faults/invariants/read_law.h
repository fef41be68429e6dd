#pragma once

#include <map>
#include <string>

#include "runtime/base/ids.h"

namespace orrery::faults {

/// The law of reads, as clients are promised it: the answer shows everything that was acknowledged to anybody before
/// the read came to its store. It is judged where answers leave a store, and asks neither how the store made sure of it
/// nor how long that took: a read from the disk may take longer than a lease.
///
/// A leader may acknowledge what it has applied. So this sees a stale answer even if nobody wrote to its key.
class ReadLaw {
 public:
  /// Somebody who leads has applied the entry at `index`.
  void OnLeaderApplied(RegionId region, LogIndex index);
  /// Up to where writes may have been acknowledged by now.
  LogIndex Acknowledged(RegionId region) const;
  /// An answer leaves `store`, read from the state as of `applied`; when the question came, Acknowledged() was
  /// `acknowledged`. Empty if that is right, else what is wrong.
  static std::string Check(StoreId store, RegionId region, LogIndex acknowledged, LogIndex applied);

 private:
  std::map<RegionId, LogIndex> acknowledged_;
};

}  // namespace orrery::faults
