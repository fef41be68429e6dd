#pragma once

#include <optional>
#include "storage/key_range.h"
#include "storage/write_batch.h"

namespace orrery {

/// Sees every row that enters an engine, and keeps a small summary of them that survives restarts (Engine::Observe).
/// Called on the event loop. Must neither suspend nor call the engine.
class RowObserver {
 public:
  /// Called in the event-loop iteration in which `batch` becomes visible, and at each earlier attempt that was refused
  /// as busy.
  virtual void OnWrite(const WriteBatch& batch) = 0;
  /// Called when an import has replaced the rows of `range`. A drop adds no row, and is not shown.
  virtual void OnImport(const KeyRange& range) = 0;
  /// Called after OnWrite. Returns a new summary, or nullopt to keep the stored one. It is stored atomically with that
  /// batch or the next one that is accepted. The first call must return a summary.
  virtual std::optional<Bytes> TakeSummary() = 0;

 protected:
  ~RowObserver() = default;
};

}  // namespace orrery
