#pragma once

#include <map>
#include <optional>
#include <string>

#include "api/timestamp.h"
#include "runtime/rpc/rpc_types.h"
#include "workloads/expiries.h"
#include "workloads/workload.h"

namespace orrery {

/// Sends the requests that control garbage collection, each by a drawn one of the equivalent methods: the native one
/// and, if the client has a gateway, TiKV's service safe points, GC barriers and KvGC. Serves one operation of a
/// workload. All functions suspend. Errors: kTimeout, also if the request may have taken effect; kCorruption for an
/// answer that contradicts itself or the request.
class GcClient {
 public:
  struct ListedHold {
    Timestamp at;
    ExpiryBounds expiry;  ///< The times that agree with what PD has reported.
  };
  struct State {
    Timestamp safe_point;
    /// The unexpired holds by service; empty if the method does not list them.
    std::optional<std::map<std::string, ListedHold>> holds = std::nullopt;
    /// False if any member may have answered from its own replica, which can be behind.
    bool current = true;
  };

  /// The references outlive it. Requires: `client.pd`.
  GcClient(WorkloadClient& client, Random& draw, Deadline deadline)
      : client_(client), draw_(draw), deadline_(deadline) {}

  /// Registers or renews a hold. False: it was refused, because the safe point has passed `at`. `may_be_late` avoids
  /// the method whose refusal cannot be told from an outage.
  Result<bool> Hold(const std::string& service, Timestamp at, seconds ttl, bool may_be_late);
  Status Release(const std::string& service);
  Result<State> Read();
  /// Asks to raise the safe point to `target`, and returns the new one. By gRPC, this also leaves a hold of the service
  /// kCollectorService that never expires.
  Result<Timestamp> Advance(Timestamp target);

  static constexpr char kCollectorService[] = "gc_worker";

 private:
  /// 0, the native method, without a gateway; else one of `count`.
  uint64_t DrawMethod(uint64_t count) { return client_.pd_gateway == nullptr ? 0 : draw_.Below(count); }
  template <class Response, class Request>
  Result<Response> Call(const std::string& path, const Request& request);
  Result<State> CallNative(RpcMethod method, const Bytes& request);
  /// The least safe point of all services, or the cluster's if there is none.
  Result<Timestamp> UpdateService(const std::string& service, Timestamp at, seconds ttl);
  Result<State> ReadGcState();
  Result<State> ReadEtcdKey();
  Result<Timestamp> AdvanceAtStore(Timestamp target);
  Result<Timestamp> AdvanceInTwoSteps(Timestamp target);

  WorkloadClient& client_;
  Random& draw_;
  Deadline deadline_;
};

}  // namespace orrery
