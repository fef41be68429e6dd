#pragma once

#include <string>

#include "pd/state/pd_state.h"

/// How far old versions may be removed. Commands as in pd/decisions.h. Time is that of the placement driver's own
/// timestamps, in milliseconds since 1970. Pure.
namespace orrery {

/// The name under which TiKV's own clients announce what they are about to remove: they ask for the least safe point of
/// all services, remove what is older, and only then raise the safe point here.
inline constexpr char kGcWorker[] = "gc_worker";

/// Who holds garbage collection back most; nullptr if nobody does.
const ServiceSafePoint* LeastServiceSafePoint(const PdState& state, uint64_t now_ms);

/// The hold of the `backup follow` that has come furthest; nullptr if there is none. It stays recorded after it has
/// expired, when it holds nothing back any more, so that the cluster can report how old its backup is.
const ServiceSafePoint* NewestFollower(const PdState& state);

/// What stores enforce for the `published` safe point. They end transactions that began at or before their own, so it
/// is one less: a transaction that began exactly at a hold, and so at the published safe point, must go on.
Timestamp SafePointForStores(Timestamp published);

/// Raises the safe point to `wanted`, or as far as services allow. It never goes back: a smaller one changes nothing.
Result<PdCommand> DecideGcSafePoint(const PdState& state, Timestamp wanted, uint64_t now_ms);

/// `service` needs all versions from `safe_point` on for `lifetime` (ServiceSafePoint::kNever: until it says
/// otherwise). kConflict: some of them are gone, or as good as gone, because kGcWorker was told to remove them.
/// kGcWorker itself is never too late: it keeps whatever is left.
Result<PdCommand> DecideServiceSafePoint(const PdState& state, const std::string& service, Timestamp safe_point,
                                         uint64_t lifetime_ms, uint64_t now_ms);
/// The service needs nothing any more.
Result<PdCommand> DecideServiceDone(const PdState& state, const std::string& service);

}  // namespace orrery
