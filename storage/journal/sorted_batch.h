#pragma once

#include <cstdint>
#include <vector>

#include "storage/journal/deferred_rows.h"
#include "storage/journal/log_rows.h"
#include "storage/write_batch.h"

namespace orrery::journal {

/// Divides the changes of a batch, in one pass, into those for RocksDB and those that stay only in the journal. One
/// object serves many batches, and reuses its memory.
class SortedBatch {
 public:
  /// Divides `batch`. It updates no index, because RocksDB may still refuse its part. With `defers`, puts of deferred
  /// rows are left out of that part. Requires: `batch` has no range deletions, and is unchanged until the next call.
  void Sort(const WriteBatch& batch, const HeldRows& held, bool defers);

  const WriteBatch& for_tables() const { return *for_tables_; }
  bool has_log_rows() const { return !log_rows_.empty(); }
  /// Updates `held` and `deferred`. Call it once RocksDB has accepted for_tables(). `at` is the position of the batch's
  /// encoding in the journal, and matters only if the batch has log rows.
  void Track(Position at, HeldRows& held, DeferredRows& deferred);

 private:
  template <class Row>
  struct Noted {
    Row row;
    /// True for a put that stays only in the journal. Otherwise the row is removed from the journal's index.
    bool is_kept = false;
    size_t value_at = 0;  ///< The offset of the value in the batch's encoding.
    size_t value_bytes = 0;
  };

  const WriteBatch* batch_ = nullptr;
  const WriteBatch* for_tables_ = nullptr;
  WriteBatch rest_;
  std::vector<Noted<LogRow>> log_rows_;
  std::vector<Noted<DeferredRow>> deferred_rows_;
};

}  // namespace orrery::journal
