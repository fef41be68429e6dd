#pragma once

#include <vector>

#include "api/keys/keys.h"
#include "api/kv_api.h"
#include "runtime/base/ids.h"
#include "runtime/base/session_window.h"
#include "runtime/base/time.h"

namespace orrery {

/// How a client talks to its cluster.
struct ClientOptions {
  /// Stores to ask first; others are learnt from their answers. Their addresses stand in the AddressBook.
  /// At least one.
  std::vector<StoreId> stores;
  /// \deprecated Ignored: the client finds the region of each key.
  RegionId region = kFirstRegion;
  /// How long one store is given to answer before the next is asked. 10 ms to 60 s. A transactional request of many
  /// keys gets about 1 ms more for each.
  Duration attempt_timeout = milliseconds(1000);
  /// Writes that may await their answers at a time; more wait. 1 to kSessionWindow.
  size_t session_window = kSessionWindow;
  /// Waiting between attempts, doubling. 1 ms to 10 s.
  Duration backoff_min = milliseconds(5);
  Duration backoff_max = milliseconds(500);
  /// If larger than attempt_timeout, attempts grow up to this, so that slow stores can answer: each one that timed out
  /// doubles the next, and a request gets another attempt_timeout for each MiB. Otherwise only every third timeout of a
  /// request doubles its attempts, up to 4 s. 0 to 60 s.
  Duration attempt_timeout_max = {};
  /// Of all keys, raw and transactional. Its number is below kKeyspaceMax.
  Keyspace keyspace = {};

  /// The time for one attempt at a request of which `timeouts` earlier attempts have timed out.
  Duration AttemptTimeout(size_t timeouts, size_t request_bytes) const;

  /// kInvalidArgument naming the field that is out of its range.
  Status Validate() const;
};

}  // namespace orrery
