#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/engine.h"

namespace orrery::faults {

/// A reference model of the rows written to one data directory's engine, including which of them a crash may still
/// lose. It outlives the processes that write it. Nothing suspends, and its memory is charged to no node.
class WrittenRows {
 public:
  /// Null stands for a row that is absent.
  using Value = std::shared_ptr<const Bytes>;
  using Table = std::map<Bytes, Value, std::less<>>;
  using Tables = std::array<Table, kColumnFamilyCount>;
  using Key = std::pair<ColumnFamily, Bytes>;

  /// An import whose RangeImport::Finish has begun and not yet succeeded.
  struct Import {
    std::vector<KeyRange> ranges;
    Tables changes;  ///< All that it does, including its final batch.

    bool Covers(ColumnFamily family, ByteView key) const;
  };

  /// The position from which an iteration continues. Without a key it begins at the edge of the column family.
  struct Position {
    bool forward = true;
    std::optional<ByteView> key;
    bool includes_key = true;
  };

  /// A snapshot of the written rows. Its results are valid until the next change. It must not outlive the WrittenRows.
  class View {
   public:
    explicit View(const WrittenRows& rows) : rows_(rows), imports_(rows.imports_) {}

    /// Null if the row was absent.
    const Bytes* Find(ColumnFamily family, ByteView key) const;
    /// The nearest row, or null if there was none.
    const Table::value_type* Nearest(ColumnFamily family, Position from) const;
    /// Whether an import was replacing the row, so that a reader may find anything there.
    bool IsBeingImported(ColumnFamily family, ByteView key) const;
    /// Whether the row has been written since.
    bool HasChanged(ColumnFamily family, ByteView key) const;

   private:
    friend class WrittenRows;

    const WrittenRows& rows_;
    const std::vector<std::shared_ptr<const Import>> imports_;
    Tables earlier_;  ///< The values of that moment, for the rows that have changed since.
  };

  WrittenRows() = default;
  WrittenRows(const WrittenRows&) = delete;
  WrittenRows& operator=(const WrittenRows&) = delete;

  /// Returns one of its keys that an unfinished import covers, which the contract of the engine forbids.
  std::optional<Key> Apply(const WriteBatch& batch);
  /// How many batches were applied.
  uint64_t batches() const { return batches_; }
  /// No crash may take the first `batches` any more.
  void MarkDurable(uint64_t batches);

  /// `staged` holds the rows of the import's chunks. From now on a crash may leave all of the import or none of it.
  std::shared_ptr<const Import> BeginImport(std::vector<KeyRange> ranges, Tables staged, const WriteBatch& final_batch);
  /// The import is visible and durable. Requires: the batches before its beginning were marked durable.
  void EndImport(const std::shared_ptr<const Import>& import);

  /// After an open: takes back the batches and imports that `stored` has lost, and makes the rest durable. It reads
  /// only the rows that were in doubt. Returns what is wrong if they show no prefix of the batches, and otherwise an
  /// empty text. After an error of `stored` the rows are useless.
  Result<std::string> Recover(EngineReader& stored);
  /// Takes all rows of `stored` as written and durable. Errors of `stored`. Requires: nothing was written.
  Status Adopt(EngineReader& stored);

  std::shared_ptr<const View> Present();
  /// It holds no null values.
  const Table& table(ColumnFamily family) const { return tables_.at(static_cast<size_t>(family)); }
  /// The keys of the last few deletions, without Raft's entries.
  const std::deque<Key>& deleted() const { return deleted_; }
  /// The work of reading all rows, and the work of all writes so far, in rows. A KiB counts as another row.
  uint64_t weight() const { return weight_; }
  uint64_t written_weight() const { return written_weight_; }

 private:
  /// The values that a batch has replaced, in the order of its changes.
  using Undo = std::vector<std::pair<Key, Value>>;

  /// Ends the present view, and forgets those that nobody holds.
  void BeginChange();
  /// Returns the value that it replaces.
  Value Set(ColumnFamily family, ByteView key, Value value);
  std::vector<Bytes> KeysIn(const KeyRange& range) const;
  /// Applies the unfinished imports that `found` shows in full, and removes their keys from it.
  void RecoverImports(std::map<Key, std::optional<Bytes>>& found);
  std::string RecoverPrefix(const std::map<Key, std::optional<Bytes>>& found);

  Tables tables_;
  std::deque<Undo> unsynced_;
  std::vector<std::shared_ptr<const Import>> imports_;
  std::shared_ptr<View> present_;
  std::vector<std::shared_ptr<View>> views_;
  std::deque<Key> deleted_;
  uint64_t batches_ = 0;
  uint64_t weight_ = 0;
  uint64_t written_weight_ = 0;
};

bool RangeHolds(const KeyRange& range, ByteView key);
/// Whether the engine writes this row by itself, so that it is not among the written ones.
bool IsEnginesOwnRow(ColumnFamily family, ByteView key);
/// Such as `row "k" of the family "data"`.
std::string RowText(ColumnFamily family, ByteView key);

}  // namespace orrery::faults
