#pragma once

#include <cstdint>
#include <optional>

#include "runtime/base/bytes.h"

/// Rows of a table with two columns, keys and values as SQL servers write them.
namespace orrery {

inline constexpr int64_t kAmountColumn = 1;
inline constexpr int64_t kGroupColumn = 2;

struct TableRow {
  int64_t number = 0;
  std::optional<int64_t> amount;  ///< nullopt: null.
  int64_t group = 0;              ///< 0 to 127.
};

/// Of the row with this number; rows sort by it.
Bytes TableRowKey(int64_t table, int64_t number);
/// In the older form, or the newer one: a table may hold both.
Bytes MakeTableRow(const TableRow& row, bool newer);
/// What MakeTableRow has written for that key; nullopt: it did not.
std::optional<TableRow> ParseTableRow(ByteView key, ByteView value);

/// Varints of signed numbers alternate between the signs: 0, -1, 1, -2.
uint64_t Alternate(int64_t number);
int64_t Straighten(uint64_t alternating);

/// A column's number as expressions have it: eight bytes that compare as numbers do.
Bytes OrderedNumber(int64_t number);

}  // namespace orrery
