#pragma once

#include <map>
#include <set>
#include <vector>

#include "api/cluster_version.h"
#include "api/fence.h"
#include "api/pd/moment.h"
#include "api/proto/backuppb.pb.h"
#include "client/backup/copier.h"
#include "client/pd_client.h"
#include "client/txn/lock_resolver.h"

namespace orrery {
class KvClient;
}

namespace orrery::backup {

/// Returns the sorted row ranges that a backup of `keyspace` covers; nullopt means all keyspaces. Transactional rows
/// are included only if `transactional` is set.
std::vector<KeySpan> ScopeOf(std::optional<Keyspace> keyspace, bool transactional);
bool IsRawRange(const KeySpan& range);
/// Splits `ranges` at the keys in `borders`. Both must be sorted.
std::vector<KeySpan> DivideAt(const std::vector<KeySpan>& ranges, const std::vector<Bytes>& borders);
/// Describes a row key for messages, such as "raw key apple of keyspace 0".
std::string DescribeRowKey(ByteView row_key);

/// The client through which backups and restores access a cluster. Many fibers may share one. Functions that return a
/// Status or a Result suspend. They retry while regions change, and fail with kTimeout if one step exceeds
/// `step_timeout`.
class Cluster {
 public:
  using Route = RegionCaller::Route;

  /// `pd` is null in a cluster without PD. `step_timeout` is the timeout of one step. The arguments must outlive it.
  Cluster(Runtime& runtime, RpcClient& rpc, KvClient& kv, PdClient* pd, ClientOptions options, Duration step_timeout);

  Runtime& runtime() { return runtime_; }
  RpcClient& rpc() { return rpc_; }
  RegionCaller& regions() { return regions_; }
  PdClient* pd() { return pd_; }
  /// Returns the deadline of a step that begins now.
  Deadline Soon() const;

  /// Iterates over `range` by calling `step(route, at)` with the region that holds `at`, beginning at range.begin.
  /// `step` returns the key at which to continue, which must be after `at`, or kEpochNotMatch to be called again.
  Status Walk(const KeySpan& range, FunctionRef<Result<Bytes>(const Route& route, const Bytes& at)> step);
  /// Calls `attempt` with the region that holds `row_key`, and retries for as long as it returns kEpochNotMatch.
  Status AtKey(const Bytes& row_key, Deadline deadline, FunctionRef<Status(const Route&)> attempt);
  /// Returns the end of the region of `route`, or `end` if that comes first.
  static Bytes EndWithin(const Route& route, const Bytes& end);

  /// Sends a request to a region's leader with RegionCaller::Ask, and returns a failure in the response as the error.
  template <class Request, class Response>
  Status Ask(const Route& route, StoreMethod method, Request& request, Response& response, Deadline deadline) {
    ORRERY_RETURN_IF_ERROR(regions_.Ask(route, method, request, response, deadline));
    return StatusOf(response.failure());
  }
  /// Sends a request to one store, without retrying.
  Status AskStore(uint64_t store, StoreMethod method, const google::protobuf::MessageLite& request,
                  google::protobuf::MessageLite& response, Deadline deadline);
  static Status StatusOf(const backuppb::Failure& failure);

  /// Reads one page of `range`, like RowSource::Read. Transactional rows are read as of `at`, resolving blocking locks,
  /// and raw rows as they are now. The read passes through the fence of `job`; 0 means no job. Unless `since` is zero,
  /// it asks for the difference from the state at that timestamp, as RowSource::ReadDifference does.
  Result<RowSource::Page> Read(const KeySpan& range, size_t bytes_max, Timestamp at, uint64_t job = 0,
                               Timestamp since = {});
  /// Returns the region's fences, after proposing `change` unless that is null.
  Result<Fences> AskFences(const Route& route, const Fence* change);
  /// Returns the fence of each job that overlaps `ranges`, in the latest phase that any region has. Unless `borders` is
  /// null, the keys at which the regions' parts of `ranges` end are added to it, and it is sorted.
  Result<std::vector<Fence>> ListFences(const std::vector<KeySpan>& ranges, std::vector<Bytes>* borders = nullptr);

  /// Returns a new timestamp from PD. Requires: pd() is not null.
  Result<Timestamp> Now() { return pd_->GetTimestamp(Soon()); }
  /// Returns the names of the keyspaces by id. A cluster without PD has only the default keyspace.
  Result<std::map<uint32_t, std::string>> Keyspaces();
  /// Returns the lifetimes of the keyspaces that were not yet deleted at `since`. If PD runs a release before 0.4.0,
  /// the result only lists the keyspaces that exist now. From cluster version 5 on, its `numbers_below` is 0.
  Result<KeyspaceLives> KeyspaceLivesSince(Timestamp since);
  /// Returns the numbers of all keyspaces whose deletion PD has recorded, finished or not. Nullopt below cluster
  /// version 5.
  Result<std::optional<std::set<uint32_t>>> DeletedKeyspaces();
  /// Removes from `names` the keyspaces whose deletion has begun: they may have lost some of their rows.
  Status DropDeletedKeyspaces(std::map<uint32_t, std::string>& names);
  /// Returns the users and roles as a blob of AccessClient::Export, which is empty in a cluster without PD.
  Result<Bytes> ExportAccess();
  /// Imports a blob of ExportAccess and makes all stores fetch the result. Returns the stores that did not answer.
  /// Requires: pd() is not null.
  Result<std::vector<StoreId>> ImportAccess(ByteView exported);
  /// Fails with kVersionMismatch unless the cluster's version has the feature `needed`.
  Status CheckUpgraded(Feature needed = Feature::kFences);
  /// Returns a random id that is not zero, and in practice unique among all processes.
  uint64_t NewId() { return ids_.NextU64() | 1; }

 private:
  /// Returns the sorted region boundaries that PD knows, which may be stale. Empty if PD is absent or does not answer.
  std::vector<Bytes> GuessBorders();
  Status ClearLocks(const backuppb::ExportResponse& response, Timestamp at, KnownLocks& known, Deadline deadline);

  Runtime& runtime_;
  RpcClient& rpc_;
  KvClient& kv_;
  PdClient* pd_;
  Duration step_timeout_;
  Random ids_;
  RegionCaller regions_;
  std::map<uint32_t, LockResolver> resolvers_;  ///< One lock resolver for each keyspace id.
  TaskGroup resolving_;
};

}  // namespace orrery::backup
