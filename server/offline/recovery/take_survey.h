#pragma once

#include "server/offline/recovery/survey.h"
#include "storage/engine_options.h"

namespace orrery {
struct Runtime;
}

namespace orrery::recovery {

/// Surveys the stopped store on the runtime's disk, whose lock the caller holds. Opens the engine as a start does,
/// which completes interrupted imports, but changes no replica. Reads every lock and commit record.
///
/// kNotFound: the directory is empty. kWrongTarget: it is not of a cluster, or a plan is half applied. kCorruption,
/// kVersionMismatch, errors of the disk. Suspends.
Result<Survey> TakeSurvey(Runtime& runtime, const EngineOptions& engine);

}  // namespace orrery::recovery
