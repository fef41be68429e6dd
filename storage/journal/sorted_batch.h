#pragma once

#include <cstdint>
#include <vector>

#include "storage/journal/deferred_rows.h"
#include "storage/journal/log_rows.h"
#include "storage/write_batch.h"

namespace orrery::journal {

/// Divides the changes of a batch, in one walk, into those for RocksDB and those that stay in the journal. One object
/// serves batch after batch, and reuses its memory.
class SortedBatch {
 public:
  /// Changes nothing else, since RocksDB may still refuse its part. With `defers`, puts of deferred rows stay out of
  /// that. Requires: no ranges. `batch` stays as it is until the next call.
  void Sort(const WriteBatch& batch, const HeldRows& held, bool defers);

  const WriteBatch& for_tables() const { return *for_tables_; }
  bool has_log_rows() const { return !log_rows_.empty(); }
  /// Call it once RocksDB has taken its part. `at` is where the batch's encoding lies, if it has log rows.
  void Track(Position at, HeldRows& held, DeferredRows& deferred);

 private:
  template <class Row>
  struct Noted {
    Row row;
    bool is_kept = false;  ///< A put that stays in the journal. Otherwise the journal no longer holds the row.
    size_t value_at = 0;   ///< In the batch's encoding.
    size_t value_bytes = 0;
  };

  const WriteBatch* batch_ = nullptr;
  const WriteBatch* for_tables_ = nullptr;
  WriteBatch rest_;
  std::vector<Noted<LogRow>> log_rows_;
  std::vector<Noted<DeferredRow>> deferred_rows_;
};

}  // namespace orrery::journal
