#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>

#include "api/fence.h"
#include "api/proto/backuppb.pb.h"
#include "raft/kv/command.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"

namespace orrery {

class FillStream;
class RegionSnapshot;
class Store;
namespace txn {
class Leaders;
}

/// Turns the numbered requests of a restore into fills (raft/region/fill.h), at most one for each region, and
/// recognizes repeated requests. Owned by the BackupService.
class FillSessions {
 public:
  /// The arguments must outlive it.
  FillSessions(Store& store, txn::Leaders& leaders) : store_(store), leaders_(leaders) {}

  /// Handles one request with its `rows`. `state` is the region's present state, and `fence` is the job's fence in it.
  /// Fails with kBusy if the request should be repeated, with kAlreadyExists or kInvalidArgument if the range cannot be
  /// filled, and with kConflict if this fill has ended. After kConflict the range may have all of the rows, or none.
  /// Requires: the region and the fence cover the fill's range. Suspends.
  Status Take(const backuppb::FillStep& step, std::span<const RowChange> rows, const RegionSnapshot& state,
              const Fence& fence);

 private:
  struct Session {
    uint64_t id = 0;
    uint64_t job = 0;
    uint64_t taken = 0;    ///< The number of requests that have been handled.
    bool is_busy = false;  ///< True while a request is being handled.
    bool has_rows = false;
    Status status;  ///< The first error, which all later requests get.
    std::shared_ptr<FillStream> stream;
  };

  Status Begin(const backuppb::FillStep& step, const RegionSnapshot& state, const Fence& fence);
  Status Advance(Session& session, RegionId region, std::span<const RowChange> rows, bool is_last, const Fence& fence);

  Store& store_;
  txn::Leaders& leaders_;
  std::map<RegionId, Session> sessions_;
};

}  // namespace orrery
