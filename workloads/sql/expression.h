#pragma once

#include <functional>
#include <string>
#include <vector>

#include "workloads/sql/table.h"

namespace orrery::sql {

/// An expression in three forms: for the stores, for people, and as a function that the client evaluates itself.
struct Expression {
  Type type = Type::kInt;
  tipb::Expr message;
  std::string text;
  std::function<Cell(const Row&)> evaluate;
};

/// Draws well-typed expressions over the rows of a scan. None of them overflows or needs rounding. Nothing suspends.
class ExpressionDrawer {
 public:
  /// `zone_offset`: the session's seconds east of UTC.
  ExpressionDrawer(std::vector<Column> columns, int64_t zone_offset, Random random)
      : columns_(std::move(columns)), zone_offset_(zone_offset), random_(random) {}

  /// With at most `depth` levels of operators; a type without operators gives a column or a constant.
  Expression Draw(Type type, int depth);
  /// Null, 0 or 1.
  Expression DrawCondition(int depth);
  /// Any type that can be compared.
  Type DrawType();
  /// Requires: the scan has the column.
  Expression Reference(Column column) const;
  /// Requires: the scan has the column, which holds integers.
  Expression AtLeast(Column column, int64_t least) const;
  /// count + INT64_MAX: out of range where the count is positive. Requires: the scan has that column.
  Expression Overflowing() const;

 private:
  Expression DrawLeaf(Type type);
  Expression DrawArithmetic(Type type, int depth);
  Expression DrawChoice(Type type, int depth);
  Expression DrawConversion(Type type);
  /// For a comparison, where a TIMESTAMP counts in the session's time zone.
  Expression DrawOperand(Type type, int depth);
  Expression DrawComparison(int depth);
  Expression DrawIn(int depth);
  Expression DrawLogic(int depth);

  std::vector<Column> columns_;
  int64_t zone_offset_;
  Random random_;
};

/// Whether a WHERE clause with this value selects its row.
bool IsTrue(const Cell& cell);

}  // namespace orrery::sql
