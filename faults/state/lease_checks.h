#pragma once

#include <cstdint>
#include <map>

#include "runtime/base/time.h"

namespace orrery::faults {

struct Inspection;

/// Compares the deadlines of etcd's leases in one process with the leases in its log. It checks whenever the leader has
/// no batch of requests in progress. Internal to StateChecker.
class EtcdLeaseWatch {
 public:
  void Look(const Inspection& at);

 private:
  std::map<int64_t, Instant> judged_;  ///< The deadlines at the last look.
  Instant looked_ = Instant::Min();    ///< By the process's clock. Every other deadline was set since then.
};

/// The index of the keys that have leases, at any replica of the placement driver. The cost of a visit to each key.
void CheckEtcdAttachments(const Inspection& at);

}  // namespace orrery::faults
