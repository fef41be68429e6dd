#pragma once

#include <map>
#include <optional>
#include <span>

#include "client/txn/snapshot.h"
#include "runtime/base/random.h"
#include "workloads/sql/cell.h"

/// A table with a column of each SQL type and two indexes, stored as SQL servers store it. Nothing here suspends.
namespace orrery::sql {

/// Positions in a Row of the table. kId is the row id; kAdded has a default value, and some rows do not store it.
enum Column : uint8_t { kId, kCount, kSerial, kWeight, kPrice, kName, kMade, kSeen, kSpan, kNotes, kAdded, kColumns };

enum class Source : uint8_t {
  kTable,
  kByName,    ///< An index on (name, count).
  kBySerial,  ///< A unique index.
};

Type TypeOf(Column column);
const char* NameOf(Column column);
tipb::ColumnInfo InfoOf(Column column);
/// What a scan of `source` returns. Its rows are in the order of these columns.
std::vector<Column> ColumnsOf(Source source);
/// `rows` of the table as a forward scan of `source` returns these columns. An index returns all of its own.
std::vector<Row> Project(const std::vector<Row>& rows, Source source, const std::vector<Column>& columns);

/// Null, or a value that is small enough for the arithmetic of Cell.
Cell DrawCell(Type type, Random& random);
/// The number that SQL takes a text for. Requires: DrawCell returned the text.
double NumberInText(const Bytes& text);

/// Builds and parses the stored keys and values of the test table with a given id.
class Table {
 public:
  explicit Table(int64_t id) : id_(id) {}

  int64_t id() const { return id_; }
  Bytes RowKey(int64_t row_id) const;
  Computation::Range RangeOf(Source source) const;
  /// The keys and values of a row and of its index entries. `seed` determines the columns and the row format.
  std::map<Bytes, Bytes> Pairs(int64_t row_id, uint64_t seed) const;
  /// The seed that Pairs made this row from; nullopt if it made no such row.
  std::optional<uint64_t> SeedOf(int64_t row_id, ByteView value) const;
  /// nullopt if Pairs made no such row.
  std::optional<Row> Parse(const KeyValue& pair) const;

 private:
  Bytes PrefixOf(Source source) const;

  int64_t id_;
};

}  // namespace orrery::sql
