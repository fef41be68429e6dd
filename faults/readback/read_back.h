#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "faults/trace/trace_writer.h"
#include "runtime/base/ids.h"
#include "storage/engine_wrapper.h"

namespace orrery::sim {
class World;
}

namespace orrery::faults {

class WrittenRows;

/// Checks that the engines of all stores and offline commands in a world hold exactly what was written to them
/// (docs/simulate/invariants.md). It does nothing in a run without the feature kReadsBack (run_features.h). Its reads
/// take no simulated time, but they fill caches and can discover damage, so they are part of the run.
class ReadBack final : public EngineWrapper {
 public:
  /// `world` outlives it, and it outlives the world's processes. Requires: no node has been booted.
  ReadBack(sim::World& world, ViolationSink report);
  ~ReadBack() override;
  ReadBack(const ReadBack&) = delete;
  ReadBack& operator=(const ReadBack&) = delete;

  std::unique_ptr<Engine> Wrap(Runtime& runtime, const EngineOptions& options, std::unique_ptr<Engine> engine) override;
  /// Takes over what `earlier` knows of the directories, for a cluster that follows its cluster in one world.
  void ContinueFrom(const ReadBack& earlier) { directories_ = earlier.directories_; }

 private:
  /// The identity and the expected rows of one machine's data directory.
  struct Directory {
    Incarnation incarnation;
    uint64_t put_backs = 0;
    std::shared_ptr<WrittenRows> rows;  ///< Null if they are unknown. The next open then adopts what it finds.
  };

  sim::World& world_;
  const ViolationSink report_;
  std::map<NodeId, Directory> directories_;
};

}  // namespace orrery::faults
