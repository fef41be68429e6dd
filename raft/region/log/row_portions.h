#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "runtime/base/payload.h"
#include "storage/committer.h"
#include "storage/engine.h"

namespace orrery {

/// Appends about one time slice's worth of rows to `out`, and returns whether more remain.
using NextRows = std::function<bool(WriteBatch& out)>;

/// Writes the rows of an apply batch in several steps, because one write would stall the event loop. The rest of the
/// batch and its applied index follow the last step; until then readers see the state before the first. A crash may
/// leave some of the rows, but their entries are committed, so they are written again before the replica serves a read.
/// Never suspends.
class RowPortions {
 public:
  /// `next` and `origins` may point into `payloads`. Takes a snapshot of `engine`, which must outlive this object.
  RowPortions(Engine& engine, NextRows next, std::vector<Payload> payloads, std::vector<WriteBatch::Origin> origins);

  bool done() const { return !has_more_ && portion_.empty(); }
  /// Writes the next step's rows and counts the work. It has the errors of Committer::TryApply. Requires: !done().
  Status WriteNext(Committer& committer);
  /// Returns a snapshot of the engine from before the first step. It may outlive this object.
  std::unique_ptr<EngineSnapshot> StateBefore() const;

 private:
  NextRows next_;
  std::vector<Payload> payloads_;
  std::vector<WriteBatch::Origin> origins_;
  std::shared_ptr<EngineSnapshot> before_;
  WriteBatch portion_;  ///< The rows of the current step. They remain here for a retry if the engine refuses them.
  bool has_more_ = true;
};

/// Returns a snapshot that reads `state`, and keeps it alive.
std::unique_ptr<EngineSnapshot> ShareSnapshot(std::shared_ptr<EngineSnapshot> state);

/// Returns the units of work (long_work.h) for writing `rows` rows with a total size of `bytes`.
size_t WorkOfRows(size_t rows, size_t bytes);

}  // namespace orrery
