#pragma once

#include "server/offline/recovery/clean_up.h"
#include "server/offline/recovery/plan.h"
#include "storage/engine_options.h"

namespace orrery {
struct Runtime;
}

namespace orrery::recovery {

enum class Applied : uint8_t {
  kNow,
  kResumed,  ///< An interrupted application was finished.
  kBefore,   ///< The directory was of the new cluster already, and was not opened.
};

/// Makes the stopped store on the runtime's disk, whose lock the caller holds, a member of the plan's new cluster.
/// Before the first change it marks the directory, so that no store opens it, and it writes the new cluster id last.
/// After a crash or an error of the disk, call it again. Suspends.
///
/// These leave the replicas as they were: kNotFound (an empty directory), kWrongTarget (the plan is for another cluster
/// or lacks this store, or another plan is half applied), kConflict (the store has run since its survey). Also
/// kCorruption, kVersionMismatch, and errors of the disk.
Result<Applied> ApplyPlan(Runtime& runtime, const EngineOptions& engine, const Plan& plan, const LockListener& on_lock);

}  // namespace orrery::recovery
