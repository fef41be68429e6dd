#pragma once

#include <functional>

#include "api/region.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/slow_log.h"
#include "server/store/admission.h"
#include "server/store/space_watch.h"

namespace orrery {

class RequestObserver;

/// The amount that one read has scanned in a region, which decides whether the region is split for it.
struct ReadProgress {
  RegionId region;
  uint64_t version = 0;  ///< The version in the region's epoch.
  uint64_t rows = 0;
  uint64_t bytes = 0;  ///< The size of the keys and values read, whether they are returned or not.

  void Count(const Region& of, size_t row_bytes) { *this = {of.id, of.epoch.version, rows + 1, bytes + row_bytes}; }
};

/// The components that the raw and transactional services consult before a write and notify after a request. All must
/// outlive those services.
struct RequestControls {
  SpaceWatch& space;
  Admission& admission;
  SlowLog& slow_log;
  RequestObserver* observer = nullptr;  ///< Is notified of the requests; may be null.
  /// Is called at the end of every read of several rows, like StoreAgent::SplitForRead. The default does nothing.
  std::function<Status(const ReadProgress&, StatusCode, Deadline)> split_for_read = [](auto&&...) {
    return Status::Ok();
  };
};

}  // namespace orrery
