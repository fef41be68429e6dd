#pragma once

#include <string>

#include "runtime/base/status.h"

namespace orrery {

/// The result of a step that follows a change, such as reading the answer. Its errors say that nothing has happened,
/// which is no longer true of the request as a whole, so each becomes kUnknownOutcome.
template <class Answer>
Result<Answer> AfterChange(Result<Answer> step) {
  if (step.ok()) return step;
  return Status(StatusCode::kUnknownOutcome,
                "the change may have taken effect, but then " + std::string(step.status().message()));
}

}  // namespace orrery
