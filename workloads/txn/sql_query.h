#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/txn/snapshot.h"
#include "runtime/base/random.h"
#include "workloads/txn/table_row.h"

namespace orrery {

/// A row of an answer: numbers and nulls.
using SqlRow = std::vector<std::optional<int64_t>>;

/// A question to a table whose rows are TableRows, and what answers to it come to: those of stores, each of which knows
/// some regions only, and that of plain code which has read the rows. A plain value.
class SqlQuery {
 public:
  /// Any question to the rows 0 to `rows`-1.
  static SqlQuery Draw(int64_t table, uint64_t rows, Random draw);

  /// For the stores.
  Computation ForStores() const;
  /// The rows that it may be about.
  TxnRange Rows() const;

  /// From the answers to ForStores(). kTooLarge: a store said that this takes too much memory; kCorruption:
  /// what it said makes no sense.
  Result<std::vector<SqlRow>> FromStores(const std::vector<Bytes>& answers) const;
  /// From the rows of the table, by number, and maybe others.
  std::vector<SqlRow> FromRows(const std::vector<TableRow>& rows) const;

  std::string ToString() const;

 private:
  enum class Kind : uint8_t {
    kTotals,  ///< count(number), count(amount), sum(amount), the_group ... group by the_group
    kTop,     ///< amount, the_group, number ... order by the_group, amount, number limit `limit`
    kFirst,   ///< amount, the_group, number ... in the table's order, or backwards, limit `limit`
    kAll,     ///< The same without a limit: stores may answer in pages.
  };
  /// Numbers of rows: [begin, end).
  struct Numbers {
    int64_t begin = 0;
    int64_t end = 0;
  };

  /// Of the table.
  bool InOrder() const { return kind_ == Kind::kFirst || kind_ == Kind::kAll; }
  bool Wants(const TableRow& row) const;
  bool IsBefore(const SqlRow& a, const SqlRow& b) const;
  /// What several parts of an answer come to.
  std::vector<SqlRow> Together(std::vector<SqlRow> parts) const;

  Kind kind_ = Kind::kTotals;
  int64_t table_ = 0;
  std::vector<Numbers> ranges_;
  bool groups_by_order_ = false;
  bool by_amount_ = false;  ///< What has to be at least `least_`: else the row's number.
  int64_t least_ = 0;
  bool backwards_ = false;                             ///< kFirst and kAll.
  std::vector<bool> descending_{false, false, false};  ///< kTop: the group, the amount, the number.
  uint64_t limit_ = 0;
  uint64_t page_rows_ = 0;  ///< kAll; 0: no pages.
  bool in_chunks_ = false;  ///< How the client prefers answers.
};

}  // namespace orrery
