#pragma once

#include <string>
#include <vector>

#include "txn/coprocessor/executor.h"

/// Builds requests and the rows that they read, for tests.
namespace orrery::cop {

Value TestTime(uint64_t year, uint64_t month, uint64_t day, uint64_t hour = 0, uint64_t minute = 0);
tipb::Expr TestColumn(int64_t offset);
/// Builds a constant expression. `type` is MySQL's type number; for a date or time type, `value` comes from TestTime.
tipb::Expr TestConstant(const Value& value, int32_t type = 0);
/// Builds a DECIMAL constant from a literal such as "-1.50".
tipb::Expr TestDecimal(std::string literal);
tipb::Expr TestCall(int32_t signature, const std::vector<tipb::Expr>& arguments);
/// Formats the values of a datum-encoded response, separated by spaces, or returns "error N" for a SQL error.
std::string TextOfAnswer(const tipb::SelectResponse& response);

/// Builds a test's coprocessor request and its rows. It begins as a scan of table 1 that returns the first column.
struct TestQuery {
  /// `types` are MySQL's type numbers of the columns. `format` is the row format, 1 or 2; 0 stores and scans an index.
  TestQuery(const std::vector<int32_t>& types, const std::vector<Row>& rows, int format = 1);

  TestQuery& Where(const tipb::Expr& condition);
  TestQuery& OrderBy(const tipb::Expr& key, uint64_t limit);
  TestQuery& Aggregate(tipb::ExprType function, const tipb::Expr& argument, int32_t result_type = 0);
  /// Adds a grouping key to the aggregation. Requires: Aggregate was the last call.
  TestQuery& GroupBy(const tipb::Expr& key);
  TestQuery& InZone(const std::string& name, int64_t offset = 0);
  tipb::ColumnInfo& column(int offset);

  /// Returns a function that opens `pairs` for reading. The query must outlive it.
  OpenPairs Open() const;
  /// Runs the query, and returns TextOfAnswer of its response, or the error's message if it is refused.
  std::string Run() const;

  tipb::DAGRequest request;
  std::vector<StoredPair> pairs;
};

}  // namespace orrery::cop
