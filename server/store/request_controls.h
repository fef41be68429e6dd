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

/// What the raw and the transactional service ask before a write, and tell after a request. All outlive the services.
struct RequestControls {
  SpaceWatch& space;
  Admission& admission;
  SlowLog& slow_log;
  RequestObserver* observer = nullptr;  ///< May be null.
  /// For a read whose answer would be too large, as StoreAgent::SplitForAnswer.
  std::function<Status(const Region&, Deadline)> split_for_answer = [](const Region&, Deadline) {
    return Status::Ok();
  };
};

}  // namespace orrery
