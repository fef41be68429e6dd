#pragma once

#include <functional>
#include <memory>

#include "faults/readback/written_rows.h"
#include "faults/trace/trace_writer.h"
#include "storage/engine.h"

namespace orrery {
struct Runtime;
}

namespace orrery::faults {

/// The expected rows and the callbacks that the checks of one open engine share.
struct EngineChecks {
  std::shared_ptr<WrittenRows> rows;
  ViolationSink report;
  /// Is called a few times a second on a fiber of the engine's process, with the engine inside the wrapper.
  /// `was_rewritten` says that an import, a flush, a compaction or a conversion has been asked for and has ended since
  /// the last call. It must not suspend.
  std::function<void(Engine& engine, bool was_rewritten)> look;
};

/// `engine`, with all its writes entered in `checks.rows` and all its answers compared with them. `runtime` outlives
/// the result.
std::unique_ptr<Engine> CheckEngine(Runtime& runtime, std::unique_ptr<Engine> engine, EngineChecks checks);

}  // namespace orrery::faults
