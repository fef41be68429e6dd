#pragma once

#include <cstdint>

#include "workloads/workload.h"

namespace orrery {

/// Tracks whether a duplicate of some requests, or an earlier attempt at one, may still take effect after the answer. A
/// check that something stays gone holds only while that is impossible. Requires: `client.observer`. Nothing here
/// suspends.
class LateCopies {
 public:
  /// Before the first of the requests.
  explicit LateCopies(const WorkloadClient& client) : copies_(CopiesSoFar(client)) {}

  /// Call these around each request. One without an answer may arrive at any time.
  void OnSending(const WorkloadClient& client);
  void OnAnswered(const WorkloadClient& client);

  /// Whether the network or a client has sent any message twice since the beginning.
  bool MayBeCopied(const WorkloadClient& client) const { return CopiesSoFar(client) != copies_; }
  bool MayArrive(const WorkloadClient& client) const { return open_ > 0 || MayBeCopied(client); }

 private:
  static uint64_t CopiesSoFar(const WorkloadClient& client);

  uint64_t copies_;
  uint64_t open_ = 0;  ///< Requests of which an attempt may be unanswered.
  Instant sent_;
  uint64_t cut_attempts_ = 0;  ///< The injections that can end an attempt, up to `sent_`.
};

}  // namespace orrery
