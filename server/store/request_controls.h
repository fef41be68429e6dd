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

/// How far a read has come in a region.
struct ReadProgress {
  RegionId region;
  uint64_t version = 0;  ///< Of the region's epoch.
  uint64_t rows = 0;
  uint64_t bytes = 0;  ///< Of the keys and values that it has read, whether it returns them or not.

  void Count(const Region& of, size_t row_bytes) { *this = {of.id, of.epoch.version, rows + 1, bytes + row_bytes}; }
};

/// What the raw and the transactional service ask before a write, and tell after a request. All outlive the services.
struct RequestControls {
  SpaceWatch& space;
  Admission& admission;
  SlowLog& slow_log;
  RequestObserver* observer = nullptr;  ///< May be null.
  /// Is told how every read of several rows has ended, as StoreAgent::SplitForRead.
  std::function<Status(const ReadProgress&, StatusCode, Deadline)> split_for_read = [](auto&&...) {
    return Status::Ok();
  };
};

}  // namespace orrery
