#include "client/region_finder.h"

#include <algorithm>

#include "api/service.h"
#include "client/caller.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Far more than the stores that may be behind on one split or merge for a moment.
constexpr size_t kFruitlessAnswersMax = 12;

}  // namespace

RegionFinder::RegionFinder(Runtime& runtime, RpcClient& rpc, std::vector<StoreId> stores, Duration patience,
                           Duration patience_max)
    : runtime_(runtime),
      rpc_(rpc),
      attempts_{.attempt_timeout = patience, .attempt_timeout_max = patience_max},
      router_(SilentStoresLast(rpc, std::move(stores)), runtime.addresses),
      known_(runtime.addresses) {}

Status RegionFinder::Ask(StoreId store, const RegionsRequest& request, Deadline deadline) {
  const size_t timeouts = timeouts_;
  const Deadline attempt = Deadline::After(runtime_.clock.Now(), attempts_.AttemptTimeout(timeouts, 0));
  const Result<Bytes> payload = Caller(runtime_, rpc_)
                                    .CallOnce(store, {KvMethod::kRegions, Encode(request)}, deadline.Earlier(attempt))
                                    .ToResult();
  if (attempt.PassedAt(runtime_.clock.Now())) timeouts_ = timeouts + 1;
  ORRERY_RETURN_IF_ERROR(payload.status());
  timeouts_ = 0;
  ORRERY_ASSIGN_OR_RETURN(const RegionsResponse response, Decode<RegionsResponse>(*payload));
  clock_ms_ = std::max(clock_ms_, response.clock_ms);
  known_.Learn(response);
  return Status::Ok();
}

Status RegionFinder::Find(const KeyPlace& place, Deadline deadline) {
  RegionsRequest request;
  if (!place.before) request.begin = place.row_key;
  request.end = place.before ? place.row_key : place.row_key + '\0';
  const StoreId target = router_.Target();
  Status status = Ask(target, request, deadline);
  if (status.ok()) {
    if (known_.Find(place) != nullptr) {
      router_.Hit(target);
      fruitless_ = 0;
      return status;
    }
    // After the cluster was founded again or put back, a known neighbour seems newer than the true region for ever.
    if (++fruitless_ % kFruitlessAnswersMax == 0) known_.Clear();
    status = Status(StatusCode::kUnavailable, "store " + ToString(target) + " knows no region that holds the key");
  }
  router_.Miss(target);
  return status;
}

}  // namespace orrery
