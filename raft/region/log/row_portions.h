#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "runtime/base/payload.h"
#include "storage/committer.h"
#include "storage/engine.h"

namespace orrery {

/// Puts about a slice of work into `out`, and returns whether rows are left.
using NextRows = std::function<bool(WriteBatch& out)>;

/// The rows of an apply batch that would hold up the loop. They enter the engine in portions, before the rest of the
/// batch with its applied index; meanwhile readers get the state before the first. A crash leaves some of them, but
/// their entries are committed, so they are written again before the replica serves a read. Never suspends.
class RowPortions {
 public:
  /// `next` and `origins` refer to `payloads`. Takes a snapshot of `engine`, which outlives this.
  RowPortions(Engine& engine, NextRows next, std::vector<Payload> payloads, std::vector<WriteBatch::Origin> origins);

  bool done() const { return !has_more_ && portion_.empty(); }
  /// Writes one portion and counts its work. The errors of Committer::TryApply. Requires: !done().
  Status WriteNext(Committer& committer);
  /// May outlive this.
  std::unique_ptr<EngineSnapshot> StateBefore() const;

 private:
  NextRows next_;
  std::vector<Payload> payloads_;
  std::vector<WriteBatch::Origin> origins_;
  std::shared_ptr<EngineSnapshot> before_;
  WriteBatch portion_;  ///< Not empty while the engine refuses it.
  bool has_more_ = true;
};

/// The units of work (long_work.h) for writing so many rows of so many bytes.
size_t WorkOfRows(size_t rows, size_t bytes);

}  // namespace orrery
