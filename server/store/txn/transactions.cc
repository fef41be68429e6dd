#include "server/store/txn/transactions.h"

#include "api/pd/pd_admin_api.h"
#include "pd/gc.h"
#include "runtime/base/metrics.h"
#include "runtime/fiber/domain.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Transactional requests in work at a time; beyond, busy.
constexpr size_t kRequestsMax = 4096;

}  // namespace

Transactions::Transactions(const Parts& parts) {
  TxnService::Parts service{.runtime = parts.runtime,
                            .store = parts.store,
                            .leaders = parts.leaders,
                            .time = parts.time,
                            .traffic = parts.traffic,
                            .rpc = parts.rpc,
                            .get_timestamp = {},
                            .waits = {},
                            .requests_max = kRequestsMax,
                            .read_bytes_max = parts.read_bytes_max,
                            .controls = parts.controls,
                            .access = parts.access,
                            .serves_feeds = parts.serves_feeds};
  if (parts.pd != nullptr) {
    waits_.emplace(parts.runtime, *parts.pd);
    service.waits = waits_->Functions();
    parts.leaders.UseTimestamps(std::bind_front(&PdClient::GetTimestamp, parts.pd));
    parts.leaders.UseSafePoints([pd = parts.pd](Deadline deadline) -> Result<Timestamp> {
      ORRERY_ASSIGN_OR_RETURN(const GcOverview gc, pd->Call<GcOverview>(PdAdminMethod::kGc, Bytes(), deadline));
      return SafePointForStores(gc.safe_point);
    });
    service.get_timestamp = std::bind_front(&txn::Leaders::TakeTimestamp, &parts.leaders);
  }
  if (parts.pd != nullptr && parts.access != nullptr) {
    settler_.emplace(parts.runtime, *parts.rpc, *parts.pd, parts.drivers);
    service.settle_lock = std::bind_front(&LockSettler::Settle, &*settler_);
  }
  service_.emplace(service);
  service_->RegisterAt(parts.server);
  if (parts.pd_leader != nullptr) {
    driver_.emplace(TxnDriver::Parts{.runtime = parts.runtime,
                                     .leader = *parts.pd_leader,
                                     .store = parts.store,
                                     .retention = parts.versions_kept,
                                     .tikv_clients = parts.tikv_clients});
    driver_->RegisterAt(parts.server);
  }
  if (parts.pd == nullptr) return;
  learning_reads_ = parts.runtime.domain.Spawn("learn reads", [&leaders = parts.leaders] { leaders.LearnReads(); });
  learning_safe_points_ =
      parts.runtime.domain.Spawn("learn safe points", [&leaders = parts.leaders] { leaders.LearnSafePoints(); });
  garbage_.emplace(GarbageCollector::Parts{.runtime = parts.runtime,
                                           .leaders = parts.leaders,
                                           .pd = *parts.pd,
                                           .rpc = *parts.rpc,
                                           .stores = parts.drivers,
                                           .retention = parts.versions_kept,
                                           .store = parts.store,
                                           .counts = parts.versions,
                                           .logs_safe_points = parts.logs_safe_points,
                                           .lacks_space = parts.lacks_space});
  garbage_->Start();
  if (parts.metrics == nullptr) return;
  parts.metrics->Add([this](MetricsText& text) {
    if (driver_) driver_->WriteMetrics(text);
    text.Gauge("orrery_gc_blocked_regions",
               "Regions led by this store that the last garbage collection round could not collect.");
    text.Add(garbage_->blocked_regions());
  });
}

}  // namespace orrery
