#pragma once

#include <functional>
#include <string>
#include <vector>

#include "runtime/base/probe.h"
#include "workloads/sql/table.h"

namespace orrery::sql {

/// A coprocessor request, and how its answers are checked. Nothing here suspends.
struct Query {
  Computation computation;
  std::string text;
  /// `answers`: one per region or page, in the order of the scan. `rows`: the table at the same timestamp. kCorruption
  /// describes a difference.
  std::function<Status(const std::vector<Bytes>& answers, const std::vector<Row>& rows)> check;
  bool is_invalid = false;  ///< It exceeds a limit, so a store must reject it.
};

/// A scan, with a condition, and perhaps with a LIMIT, an ORDER BY or a GROUP BY. It reads some ranges of the
/// row ids below `rows`, or all rows, or an index. Without `all_columns` it reads no index, and only integer columns.
Query DrawSelect(const Table& table, uint64_t rows, bool all_columns, Random random, Probes& probes);
/// Statistics of some columns or of an index.
Query DrawAnalyze(const Table& table, Random random, Probes& probes);

}  // namespace orrery::sql
