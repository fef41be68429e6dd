#pragma once

#include "faults/cluster/sim_cluster.h"
#include "runtime/base/random.h"

namespace orrery::faults {

/// Writes on while the end of a run is judged, as clients do in production: whoever has to catch up then catches up
/// with a log that grows. Its keys are its own; it checks nothing but that it is served.
class SteadyWriter {
 public:
  struct Pace {
    Duration pause{};  ///< Between two writes.
    uint32_t value_bytes = 0;
  };
  static Pace DrawPace(Random random);

  /// `cluster` outlives the writer, which outlives the world's run.
  SteadyWriter(SimCluster& cluster, const Pace& pace) : cluster_(cluster), pace_(pace) {}
  SteadyWriter(const SteadyWriter&) = delete;
  SteadyWriter& operator=(const SteadyWriter&) = delete;

  /// Begins in the process of the first client. Requires: there is one.
  void Start();
  void Stop() { stopping_ = true; }
  /// Not begun, or stopped and its last write has ended.
  bool idle() const { return idle_; }
  uint64_t written() const { return written_; }

 private:
  void Run(ClientHost& host);

  SimCluster& cluster_;
  Pace pace_;
  bool stopping_ = false;
  bool idle_ = true;
  uint64_t written_ = 0;
};

}  // namespace orrery::faults
