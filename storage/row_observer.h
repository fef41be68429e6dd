#pragma once

#include <optional>
#include "storage/key_range.h"
#include "storage/write_batch.h"

namespace orrery {

/// Sees every row that enters an engine, and keeps a small summary of them that survives restarts (Engine::Observe).
/// Called on the event loop. Must neither suspend nor call the engine.
class RowObserver {
 public:
  /// In the turn in which `batch` becomes visible, and in each earlier one in which it was refused as busy.
  virtual void OnWrite(const WriteBatch& batch) = 0;
  /// An import has replaced the rows of `range`.
  virtual void OnImport(const KeyRange& range) = 0;
  /// Asked after OnWrite. Nothing, or a new summary, which is stored atomically with that batch or the next one that is
  /// accepted. The first call must return one.
  virtual std::optional<Bytes> TakeSummary() = 0;

 protected:
  ~RowObserver() = default;
};

}  // namespace orrery
