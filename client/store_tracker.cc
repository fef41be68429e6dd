#include "client/store_tracker.h"

#include "api/access/access_denied.h"
#include "api/methods.h"
#include "client/caller.h"
#include "client/router.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kTrackingInterval = seconds(2);

Status LearnAddressesFrom(Runtime& runtime, RpcClient& rpc, StoreId store) {
  // A lookup of an empty range is answered with all stores. Stores up to 0.2.0 may name none.
  ORRERY_ASSIGN_OR_RETURN(const Bytes payload,
                          Caller(runtime, rpc)
                              .CallOnce(store, {KvMethod::kRegions, Encode(RegionsRequest{.begin = "r", .end = "r"})},
                                        Deadline::After(runtime.clock.Now(), kTrackingInterval))
                              .ToResult());
  ORRERY_ASSIGN_OR_RETURN(const RegionsResponse response, Decode<RegionsResponse>(payload));
  for (const StoreAddress& each : response.stores) runtime.addresses.AddFallback(NodeIdOf(each.store), each.address);
  return Status::Ok();
}

}  // namespace

Task TrackStores(Runtime& runtime, RpcClient& rpc, std::vector<StoreId> stores) {
  return runtime.domain.Spawn("track stores", [&runtime, &rpc, stores = std::move(stores)] {
    Router router(stores, runtime.addresses);
    while (true) {
      runtime.scheduler.SleepFor(kTrackingInterval);
      for (size_t tries = runtime.addresses.all().size(); tries > 0; --tries) {
        const StoreId store = router.Target();
        const Status learned = LearnAddressesFrom(runtime, rpc, store);
        if (learned.ok() || IsAccessDenied(learned)) break;
        router.Miss(store);
      }
    }
  });
}

}  // namespace orrery
