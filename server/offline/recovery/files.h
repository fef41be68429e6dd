#pragma once

#include "server/offline/recovery/plan.h"
#include "server/offline/recovery/survey.h"

/// Surveys and plans as files, which travel between machines. docs/internals/offline-recovery.md describes the format.
/// All functions are pure. Decoders fail with kInvalidArgument (no such file), kVersionMismatch (a later format) or
/// kCorruption.
namespace orrery::recovery {

Bytes EncodeSurvey(const Survey& survey);
Result<Survey> DecodeSurvey(ByteView file);

Bytes EncodePlan(const Plan& plan);
Result<Plan> DecodePlan(ByteView file);

/// The value for Plan::new_cluster: twelve decimal digits, and not the old id.
ClusterId NewClusterIdOf(Plan plan);

}  // namespace orrery::recovery
