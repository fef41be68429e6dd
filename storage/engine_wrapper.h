#pragma once

#include <memory>

#include "storage/engine.h"
#include "storage/engine_options.h"

namespace orrery {

struct Runtime;

/// Wraps every engine that is opened on a RocksHost, so that tests can check what is written and read. Production uses
/// no wrapper.
class EngineWrapper {
 public:
  virtual ~EngineWrapper() = default;

  /// Returns what the opener gets in place of `engine`, which has just finished its recovery. The result must keep the
  /// contract of Engine. `runtime` outlives it. Does not suspend.
  virtual std::unique_ptr<Engine> Wrap(Runtime& runtime, const EngineOptions& options,
                                       std::unique_ptr<Engine> engine) = 0;
};

}  // namespace orrery
