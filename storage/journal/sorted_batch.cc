#include "storage/journal/sorted_batch.h"

#include <optional>
#include <tuple>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery::journal {
namespace {

/// More memory is not kept for the next batch.
constexpr size_t kReusedBatchBytesMax = size_t{256} << 10;
constexpr size_t kReusedNotesMax = 4096;

}  // namespace

void SortedBatch::Sort(const WriteBatch& batch, const HeldRows& held, bool defers) {
  ORRERY_ASSERT(!batch.has_ranges());
  rest_.Clear();
  log_rows_.clear();
  deferred_rows_.clear();
  batch_ = for_tables_ = &batch;
  const ByteView whole = batch.Encoded();
  // The changes since the last one that stays. They are copied only if there is such a one.
  size_t run_begin = WriteBatch::kHeaderBytes;
  size_t run_end = run_begin;
  uint32_t run_count = 0;
  batch.ForEach([&](const WriteBatch::Change& change) {
    const bool is_put = change.kind == WriteBatch::Kind::kPut;
    const ByteView last = is_put ? change.value : change.key;
    const auto last_at = static_cast<size_t>(last.data() - whole.data());
    bool stays = false;
    if (const std::optional<LogRow> row = LogRow::Of(change.family, change.key)) {
      // A held entry is not in RocksDB. An earlier version of a held hard state may be.
      stays = is_put || (row->is_entry() && held.Find(*row));
      log_rows_.push_back({*row, is_put, last_at, last.size()});
    } else if (const std::optional<DeferredRow> deferred = DeferredRow::Of(change.family, change.key)) {
      stays = is_put && defers;
      deferred_rows_.push_back({*deferred, stays, last_at, last.size()});
    }
    if (stays) {
      rest_.AppendEncoded(whole.substr(run_begin, run_end - run_begin), run_count);
      for_tables_ = &rest_;
      run_begin = last_at + last.size();
    }
    run_end = last_at + last.size();
    run_count = stays ? 0 : run_count + 1;
  });
  if (for_tables_ == &rest_) rest_.AppendEncoded(whole.substr(run_begin), run_count);
}

void SortedBatch::Track(Position at, HeldRows& held, DeferredRows& deferred) {
  for (const Noted<LogRow>& noted : log_rows_) {
    noted.is_kept ? held.Put(noted.row, {.at = at + noted.value_at, .bytes = noted.value_bytes})
                  : held.Erase(noted.row);
  }
  const ByteView whole = batch_->Encoded();
  for (const Noted<DeferredRow>& noted : deferred_rows_) {
    noted.is_kept ? deferred.Put(noted.row, whole.substr(noted.value_at, noted.value_bytes))
                  : deferred.Erase(noted.row);
  }
  if (rest_.size_bytes() > kReusedBatchBytesMax) std::ignore = std::exchange(rest_, WriteBatch());
  if (log_rows_.size() > kReusedNotesMax) log_rows_ = std::vector<Noted<LogRow>>();
}

}  // namespace orrery::journal
