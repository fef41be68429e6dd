#pragma once

#include <string>
#include <vector>

#include "txn/coprocessor/executor.h"

/// Builds requests and the rows that they read, for tests.
namespace orrery::cop {

Value TestTime(uint64_t year, uint64_t month, uint64_t day, uint64_t hour = 0, uint64_t minute = 0);
tipb::Expr TestColumn(int64_t offset);
/// `type`: MySQL's number; for a date or time type, `value` is a TestTime.
tipb::Expr TestConstant(const Value& value, int32_t type = 0);
/// From a literal such as "-1.50".
tipb::Expr TestDecimal(std::string literal);
tipb::Expr TestCall(int32_t signature, const std::vector<tipb::Expr>& arguments);
/// The values of an answer in datums, separated by spaces, or "error N".
std::string TextOfAnswer(const tipb::SelectResponse& response);

/// A scan of table 1 that returns its first column.
struct TestQuery {
  /// `types`: MySQL's numbers. `format`: the row format, 1 or 2; 0 stores and scans an index.
  TestQuery(const std::vector<int32_t>& types, const std::vector<Row>& rows, int format = 1);

  TestQuery& Where(const tipb::Expr& condition);
  TestQuery& OrderBy(const tipb::Expr& key, uint64_t limit);
  TestQuery& Aggregate(tipb::ExprType function, const tipb::Expr& argument, int32_t result_type = 0);
  /// Requires: Aggregate was the last call.
  TestQuery& GroupBy(const tipb::Expr& key);
  TestQuery& InZone(const std::string& name, int64_t offset = 0);
  tipb::ColumnInfo& column(int offset);

  /// Borrows `pairs`.
  OpenPairs Open() const;
  /// TextOfAnswer, or the message of the refusal.
  std::string Run() const;

  tipb::DAGRequest request;
  std::vector<StoredPair> pairs;
};

}  // namespace orrery::cop
