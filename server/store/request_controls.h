#pragma once

#include <functional>

#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/slow_log.h"
#include "server/store/admission.h"
#include "server/store/space_watch.h"

namespace orrery {

class RequestObserver;
struct Region;

/// The components that the raw and transactional services consult before a write and notify after a request. All must
/// outlive those services.
struct RequestControls {
  SpaceWatch& space;
  Admission& admission;
  SlowLog& slow_log;
  RequestObserver* observer = nullptr;  ///< Observes the requests; may be null.
  /// Splits a region because the answer to a read would be too large, like StoreAgent::SplitForAnswer. The default does
  /// nothing.
  std::function<Status(const Region&, Deadline)> split_for_answer = [](const Region&, Deadline) {
    return Status::Ok();
  };
};

}  // namespace orrery
