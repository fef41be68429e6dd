#pragma once

#include <functional>
#include <string>
#include <vector>

#include "workloads/sql/table.h"

namespace orrery::sql {

/// A coprocessor request, and how its answers are checked. Nothing here suspends.
struct Query {
  Computation computation;
  std::string text;
  /// `answers`: one per region or page, in the order of the scan. `rows`: the table at the same timestamp. kCorruption
  /// describes a difference. kTooLarge: a store refused for lack of memory.
  std::function<Status(const std::vector<Bytes>& answers, const std::vector<Row>& rows)> check;
};

/// A scan, with a condition, and perhaps with a LIMIT, an ORDER BY or a GROUP BY. It reads some ranges of the
/// row ids below `rows`, or all rows, or an index. Without `all_columns` it reads no index, and only integer columns.
Query DrawSelect(const Table& table, uint64_t rows, bool all_columns, Random random);
/// Statistics of some columns or of an index.
Query DrawAnalyze(const Table& table, Random random);

}  // namespace orrery::sql
