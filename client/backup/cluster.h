#pragma once

#include <map>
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

/// All rows of a cluster, or of one keyspace; only raw ones unless `transactional`. In key order.
std::vector<KeySpan> ScopeOf(std::optional<Keyspace> keyspace, bool transactional);
bool IsRawRange(const KeySpan& range);
/// `ranges`, cut at `borders`. Both are in order.
std::vector<KeySpan> DivideAt(const std::vector<KeySpan>& ranges, const std::vector<Bytes>& borders);
/// "raw key apple of keyspace 0".
std::string DescribeRowKey(ByteView row_key);

/// A cluster as backups and restores reach it. Many fibers may share one. Functions that return a Status or a Result
/// suspend; they retry while the cluster changes, and end with kTimeout once a single step has taken `patience`.
class Cluster {
 public:
  using Route = RegionCaller::Route;

  /// `pd` is null in a cluster without a placement driver. The references outlive it.
  Cluster(Runtime& runtime, RpcClient& rpc, KvClient& kv, PdClient* pd, ClientOptions options, Duration patience);

  Runtime& runtime() { return runtime_; }
  RpcClient& rpc() { return rpc_; }
  RegionCaller& regions() { return regions_; }
  PdClient* pd() { return pd_; }
  /// When a step that begins now is given up.
  Deadline Soon() const;

  /// Calls `step(route, at)` with the region that holds `at`, beginning at range.begin, until the range is covered.
  /// It returns where to go on, behind `at`; or kEpochNotMatch, to be called again.
  Status Walk(const KeySpan& range, FunctionRef<Result<Bytes>(const Route& route, const Bytes& at)> step);
  /// Calls `attempt` with the region that holds a key, again while it returns kEpochNotMatch.
  Status AtKey(const Bytes& row_key, Deadline deadline, FunctionRef<Status(const Route&)> attempt);
  /// Where the region of `route` ends, at most at `end`.
  static Bytes EndWithin(const Route& route, const Bytes& end);

  /// Asks the leader of a region, as RegionCaller::Ask. A failure in the response becomes the error.
  template <class Request, class Response>
  Status Ask(const Route& route, StoreMethod method, Request& request, Response& response, Deadline deadline) {
    ORRERY_RETURN_IF_ERROR(regions_.Ask(route, method, request, response, deadline));
    return StatusOf(response.failure());
  }
  /// Asks one store once.
  Status AskStore(uint64_t store, StoreMethod method, const google::protobuf::MessageLite& request,
                  google::protobuf::MessageLite& response, Deadline deadline);
  static Status StatusOf(const backuppb::Failure& failure);

  /// As RowSource::Read: transactional rows as of `at`, resolving the locks in the way; raw rows as they are now.
  /// The fence of `job` does not keep it out.
  Result<RowSource::Page> Read(const KeySpan& range, size_t bytes_max, Timestamp at, uint64_t job = 0);
  /// Proposes `change`, if there is one, and returns the region's fences.
  Result<Fences> AskFences(const Route& route, const Fence* change);
  /// The jobs that close any of `ranges`, each in its latest phase. Adds the regions' borders to `borders`.
  Result<std::vector<Fence>> ListFences(const std::vector<KeySpan>& ranges, std::vector<Bytes>* borders = nullptr);

  /// Requires: pd().
  Result<Timestamp> Now() { return pd_->GetTimestamp(Soon()); }
  /// Names by id; only the default keyspace without a placement driver.
  Result<std::map<uint32_t, std::string>> Keyspaces();
  /// As PdAdminMethod::kKeyspaceLives. A placement driver of an earlier release tells only which keyspaces exist.
  Result<KeyspaceLives> KeyspaceLivesSince(Timestamp since);
  /// Removes from `names` the keyspaces whose deletion has begun: they may have lost some of their rows.
  Status DropDeletedKeyspaces(std::map<uint32_t, std::string>& names);
  /// As AccessClient::Export. Empty without a placement driver.
  Result<Bytes> ExportAccess();
  /// As AccessClient::Import, then has the stores fetch the result. Returns those not reached. Requires: pd().
  Result<std::vector<StoreId>> ImportAccess(ByteView exported);
  /// kVersionMismatch unless the cluster's version has `needed`.
  Status CheckUpgraded(Feature needed = Feature::kFences);
  /// Not zero, and unlike any other that this or another process draws.
  uint64_t NewId() { return ids_.NextU64() | 1; }

 private:
  /// Where the placement driver believes that regions end, in order. Empty if it does not say.
  std::vector<Bytes> GuessBorders();
  Status ClearLocks(const backuppb::ExportResponse& response, Timestamp at, KnownLocks& known, Deadline deadline);

  Runtime& runtime_;
  RpcClient& rpc_;
  KvClient& kv_;
  PdClient* pd_;
  Duration patience_;
  Random ids_;
  RegionCaller regions_;
  std::map<uint32_t, LockResolver> resolvers_;  ///< By keyspace.
  TaskGroup resolving_;
};

}  // namespace orrery::backup
