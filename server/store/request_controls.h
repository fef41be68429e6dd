#pragma once

#include "runtime/slow_log.h"
#include "server/store/admission.h"
#include "server/store/space_watch.h"

namespace orrery {

class RequestObserver;

/// What the raw and the transactional service ask before a write, and tell after a request. All outlive the services.
struct RequestControls {
  SpaceWatch& space;
  Admission& admission;
  SlowLog& slow_log;
  RequestObserver* observer = nullptr;  ///< May be null.
};

}  // namespace orrery
