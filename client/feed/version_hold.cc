#include "client/feed/version_hold.h"

#include <algorithm>

#include "api/pd/pd_admin_api.h"
#include "client/pd_client.h"

namespace orrery {

Status VersionHold::Set(Timestamp from, Duration ttl, Deadline deadline) const {
  const ServiceOrder order{
      .service = name, .safe_point = from, .lifetime_ms = static_cast<uint64_t>(ttl / milliseconds(1))};
  return pd.Ask(PdAdminMethod::kServiceSafePoint, EncodePd(order), deadline).status();
}

Result<bool> VersionHold::Covers(Timestamp from, Deadline deadline) const {
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc, pd.Call<GcOverview>(PdAdminMethod::kGc, Bytes(), deadline));
  return std::ranges::any_of(gc.services,
                             [&](const auto& held) { return held.service == name && held.safe_point <= from; });
}

}  // namespace orrery
