#include "client/await_serving.h"

#include <algorithm>

#include "client/admin_client.h"
#include "client/pd_client.h"
#include "client/transaction.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kServingPoll = milliseconds(25);
/// Only read; it need not exist.
constexpr char kServingProbeKey[] = "orrery/ready";

class ServingProbe {
 public:
  ServingProbe(Runtime& runtime, RpcClient& rpc, const ClientOptions& options, const std::vector<StoreId>& drivers)
      : runtime_(runtime), rpc_(rpc), options_(options), kv_(runtime, rpc, options) {
    if (!drivers.empty()) pd_.emplace(runtime, rpc, drivers);
  }

  Status Check(Deadline deadline) {
    if (pd_) {
      ORRERY_RETURN_IF_ERROR(CheckPlacement(deadline));
      ORRERY_ASSIGN_OR_RETURN(const Timestamp now, pd_->GetTimestamp(deadline));
      TransactionClient transactions(runtime_, rpc_, *pd_, options_);
      ORRERY_RETURN_IF_ERROR(transactions.At(now).Get(kServingProbeKey, deadline).status().Wrap("transactional read"));
    }
    return kv_.Get(kServingProbeKey, deadline).status().Wrap("raw read");
  }

 private:
  Status CheckPlacement(Deadline deadline) {
    ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, pd_->Overview(deadline));
    for (const StoreId store : options_.stores) ORRERY_RETURN_IF_ERROR(CheckProcess(store, overview, deadline));
    if (overview.regions.empty()) {
      return Status(StatusCode::kUnavailable, "the first regions need " + std::to_string(overview.replicas) +
                                                  " stores, no two with the same label host");
    }
    for (const RegionOverview& each : overview.regions) {
      if (each.leader.valid()) continue;
      return Status(StatusCode::kUnavailable, "region " + ToString(each.region.id) + " has no leader");
    }
    return Status::Ok();
  }

  Status CheckProcess(StoreId store, const PdOverview& overview, Deadline deadline) {
    const Deadline attempt = deadline.Earlier(Deadline::After(runtime_.clock.Now(), options_.attempt_timeout));
    for (const StoreOverview& known : overview.stores) {
      if (known.store != store) continue;
      return known.condition() == StoreCondition::kUp
                 ? AdminClient(runtime_, rpc_, kv_).Identify(store, attempt).status()
                 : Status::Ok();
    }
    // A process without data never registers; it answers this once it has reached the placement driver.
    RegionFinder finder(runtime_, rpc_, {store}, options_.attempt_timeout);
    if (finder.Ask(store, RegionsRequest(), attempt).ok()) return Status::Ok();
    return Status(StatusCode::kUnavailable, "store " + ToString(store) + " has not registered");
  }

  Runtime& runtime_;
  RpcClient& rpc_;
  const ClientOptions& options_;
  KvClient kv_;
  std::optional<PdClient> pd_;
};

}  // namespace

Status AwaitServing(Runtime& runtime, RpcClient& rpc, ClientOptions options, const std::vector<StoreId>& drivers,
                    Deadline deadline) {
  options.backoff_max = std::max(options.backoff_min, kServingPoll);
  ServingProbe probe(runtime, rpc, options, drivers);
  return Retry(runtime, Backoff::Every(kServingPoll), deadline, [&]() -> NextTry {
    const Status status = probe.Check(deadline);
    return status.ok() ? status : NextTry::Later({StatusCode::kUnavailable, std::string(status.message())});
  });
}

}  // namespace orrery
