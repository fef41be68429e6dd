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
  /// `answers`: one per region, in key order. `rows`: the table at the same timestamp. kCorruption describes a
  /// difference. kTooLarge: a store refused for lack of memory.
  std::function<Status(const std::vector<Bytes>& answers, const std::vector<Row>& rows)> check;
};

/// A scan of the table or of an index with a condition, and perhaps an ORDER BY with a limit, or a GROUP BY.
Query DrawSelect(const Table& table, Random random);
/// Statistics of some columns or of an index.
Query DrawAnalyze(const Table& table, Random random);

}  // namespace orrery::sql
