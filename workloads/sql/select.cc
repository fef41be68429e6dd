#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "workloads/boundaries.h"
#include "workloads/sql/expression.h"
#include "workloads/sql/query.h"

namespace orrery::sql {
namespace {

constexpr int64_t kDagRequestType = 103;
/// Truncation is a warning, and the statement is a SELECT.
constexpr uint64_t kSelectFlags = 2 | 32;
constexpr int32_t kErrorOutOfRange = 1690;
constexpr int kExpressionDepth = 2;
constexpr uint64_t kRangesMax = 3;
constexpr uint64_t kLimitMax = 40;
constexpr uint64_t kPageRowsMax = 60;

struct Zone {
  const char* name;
  int64_t offset;  ///< In January 2024, in seconds.
};
constexpr Zone kZones[] = {{"", 0}, {"UTC", 0}, {"", -12'600}, {"Asia/Tokyo", 32'400}, {"Europe/Paris", 3'600}};

/// A request under construction, with the client's own way to the same result.
struct Plan {
  tipb::DAGRequest request;
  std::string text;
  Source source = Source::kTable;
  std::vector<Column> columns;
  std::vector<int64_t> borders;  ///< Ascending row ids. Each pair is a range [begin, end); without any, all is read.
  int64_t zone_offset = 0;
  bool backwards = false;
  bool overflows = false;  ///< The condition is out of range for a row with a positive count.
  std::vector<Type> types;
  std::function<Cell(const Row&)> condition;
  /// What a store would return if it had only this selected row.
  std::function<Row(const Row&)> partial = [](const Row& row) { return row; };
  /// Combines what several stores return.
  std::function<void(std::vector<Row>&)> combine = [](std::vector<Row>&) {};
};

tipb::Executor& AddExecutor(Plan& plan, tipb::ExecType type) {
  tipb::Executor& executor = *plan.request.add_executors();
  executor.set_tp(type);
  return executor;
}

void AddScan(Plan& plan, const Table& table) {
  const auto fill = [&](auto& scan) {
    scan.set_table_id(table.id());
    scan.set_desc(plan.backwards);
    for (const Column column : plan.columns) {
      *scan.add_columns() = InfoOf(column);
      plan.types.push_back(TypeOf(column));
      plan.text += fmt::format("{}{}", plan.text.empty() ? "SELECT " : ", ", NameOf(column));
    }
  };
  if (plan.source == Source::kTable) return fill(*AddExecutor(plan, tipb::TypeTableScan).mutable_tbl_scan());
  fill(*AddExecutor(plan, tipb::TypeIndexScan).mutable_idx_scan());
}

void AddWhere(Plan& plan, const Expression& condition) {
  *AddExecutor(plan, tipb::TypeSelection).mutable_selection()->add_conditions() = condition.message;
  plan.condition = condition.evaluate;
  plan.text += " WHERE " + condition.text;
}

void AddLimit(Plan& plan, size_t limit) {
  AddExecutor(plan, tipb::TypeLimit).mutable_limit()->set_limit(limit);
  plan.text += fmt::format(" LIMIT {}", limit);
  plan.combine = [limit](std::vector<Row>& rows) { rows.resize(std::min(rows.size(), limit)); };
}

/// By one or two expressions and the row id, each in a direction of its own.
void AddOrderBy(Plan& plan, size_t limit, ExpressionDrawer& drawer, Random& random) {
  tipb::TopN& top = *AddExecutor(plan, tipb::TypeTopN).mutable_topn();
  top.set_limit(limit);
  if (limit == 0) plan.overflows = false;  // No row is read, so the condition is never evaluated.
  plan.text += " ORDER BY";
  std::vector<std::pair<Expression, bool>> items;
  for (int64_t left = random.Between(1, 2); left >= 0; --left) {
    const Expression key = left == 0 ? drawer.Reference(kId) : drawer.Draw(drawer.DrawType(), kExpressionDepth);
    tipb::ByItem& by = *top.add_order_by();
    *by.mutable_expr() = key.message;
    by.set_desc(random.Chance(0.5));
    items.emplace_back(key, by.desc());
    plan.text += fmt::format(" {}{}", key.text, by.desc() ? " DESC" : "");
  }
  plan.text += fmt::format(" LIMIT {}", limit);
  plan.combine = [items, limit](std::vector<Row>& rows) {
    std::ranges::sort(rows, [&items](const Row& a, const Row& b) {
      for (const auto& [key, descending] : items) {
        const Cell left = key.evaluate(a);
        const Cell right = key.evaluate(b);
        if (left != right) return descending ? right < left : left < right;
      }
      return false;
    });
    rows.resize(std::min(rows.size(), limit));
  };
}

/// Adds `more` to the partial result `total` of a function.
void Accumulate(tipb::ExprType function, const Cell& more, Cell& total) {
  if (IsNull(more)) return;
  if (IsNull(total) || (function == tipb::Min && more < total) || (function == tipb::Max && total < more)) {
    total = more;
  } else if (function == tipb::Sum && std::holds_alternative<double>(total)) {
    std::get<double>(total) += std::get<double>(more);
  } else if (function == tipb::Sum) {
    std::get<int64_t>(total) += std::get<int64_t>(more);
  }
}

/// A column of a partial aggregation.
struct Total {
  tipb::ExprType merged_by;
  std::function<Cell(const Row&)> of_row;
};

void AddFunction(Plan& plan, tipb::ExprType function, const Expression& argument, Type result,
                 std::vector<Total>& totals) {
  tipb::Expr& call = *plan.request.mutable_executors()->rbegin()->mutable_aggregation()->add_agg_func();
  call.set_tp(function);
  call.mutable_field_type()->set_tp(MysqlType(result));
  *call.add_children() = argument.message;
  plan.text += fmt::format(" {}({})", tipb::ExprType_Name(function), argument.text);
  if (function == tipb::Count || function == tipb::Avg) {
    plan.types.push_back(Type::kInt);
    totals.push_back(
        {tipb::Sum, [of = argument.evaluate](const Row& row) { return Cell(int64_t{IsNull(of(row)) ? 0 : 1}); }});
  }
  if (function == tipb::Count) return;
  plan.types.push_back(result);
  const bool widens = argument.type != result;  // TiDB sums integers as DECIMAL.
  totals.push_back({function == tipb::Avg ? tipb::Sum : function, [of = argument.evaluate, widens](const Row& row) {
                      const Cell cell = of(row);
                      return widens && !IsNull(cell) ? Cell(std::get<int64_t>(cell) * kDecimalOne) : cell;
                    }});
}

void AddGroupBy(Plan& plan, ExpressionDrawer& drawer, Random& random) {
  const Expression key = drawer.Draw(drawer.DrawType(), 0);
  tipb::Executor& executor = AddExecutor(plan, random.Chance(0.3) ? tipb::TypeStreamAgg : tipb::TypeAggregation);
  *executor.mutable_aggregation()->add_group_by() = key.message;
  plan.text += " GROUP BY " + key.text + " WITH";
  plan.types.clear();
  std::vector<Total> totals;
  AddFunction(plan, tipb::Count, drawer.DrawCondition(1), Type::kInt, totals);
  AddFunction(plan, tipb::Sum, drawer.Draw(Type::kDecimal, kExpressionDepth), Type::kDecimal, totals);
  AddFunction(plan, tipb::Sum, drawer.Draw(Type::kReal, 0), Type::kReal, totals);
  const Expression averaged = drawer.Draw(Type::kInt, kExpressionDepth);
  AddFunction(plan, tipb::Avg, averaged, random.Chance(0.5) ? Type::kInt : Type::kDecimal, totals);
  AddFunction(plan, tipb::Sum, drawer.Draw(Type::kInt, 0), Type::kInt, totals);
  for (const tipb::ExprType function : {tipb::Min, tipb::Max}) {
    const Expression argument = drawer.Draw(drawer.DrawType(), kExpressionDepth);
    AddFunction(plan, function, argument, argument.type, totals);
  }
  AddFunction(plan, tipb::First, key, key.type, totals);
  plan.types.push_back(key.type);
  totals.push_back({tipb::First, key.evaluate});
  plan.partial = [totals](const Row& row) {
    Row partial;
    for (const Total& total : totals) partial.push_back(total.of_row(row));
    return partial;
  };
  plan.combine = [totals](std::vector<Row>& rows) {
    std::map<Cell, Row> groups;
    for (const Row& row : rows) {
      Row& group = groups.try_emplace(row.back(), row.size()).first->second;
      for (size_t i = 0; i < row.size(); ++i) Accumulate(totals[i].merged_by, row[i], group[i]);
    }
    rows.clear();
    for (auto& [group_key, group] : groups) rows.push_back(std::move(group));
  };
}

Row OutOfRangeMarker() {
  return {Bytes("error: out of range")};
}

std::vector<Row> ExpectedRows(const Plan& plan, std::vector<Row> table) {
  std::erase_if(table, [&plan](const Row& row) {
    const auto behind = std::ranges::upper_bound(plan.borders, std::get<int64_t>(row[kId]));
    return !plan.borders.empty() && (behind - plan.borders.begin()) % 2 == 0;
  });
  const auto positive = [](const Row& row) { return row[kCount] > Cell(int64_t{0}); };
  if (plan.overflows && std::ranges::any_of(table, positive)) return {OutOfRangeMarker()};
  std::vector<Row> rows;
  for (const Row& row : Project(table, plan.source, plan.columns)) {
    if (IsTrue(plan.condition(row))) rows.push_back(plan.partial(row));
  }
  if (plan.backwards) std::ranges::reverse(rows);
  plan.combine(rows);
  return rows;
}

Result<std::vector<Row>> ReturnedRows(const Plan& plan, const std::vector<Bytes>& answers) {
  std::vector<Row> rows;
  for (const Bytes& answer : answers) {
    tipb::SelectResponse response;
    if (!response.ParseFromString(answer)) return Status(StatusCode::kCorruption, "a malformed SelectResponse");
    if (response.error().code() == kErrorOutOfRange) return std::vector<Row>{OutOfRangeMarker()};
    if (response.has_error()) return Status(StatusCode::kCorruption, response.error().msg());
    ORRERY_ASSIGN_OR_RETURN(std::vector<Row> part, DecodeRows(response, plan.types, plan.zone_offset));
    std::ranges::move(part, std::back_inserter(rows));
  }
  plan.combine(rows);
  return rows;
}

Status CheckSelect(const Plan& plan, const std::vector<Bytes>& answers, const std::vector<Row>& table) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Row> returned, ReturnedRows(plan, answers));
  const std::vector<Row> expected = ExpectedRows(plan, table);
  if (returned == expected) return Status::Ok();
  const auto [got, wanted] = std::ranges::mismatch(returned, expected);
  return Status(StatusCode::kCorruption, fmt::format("row {} is {}, expected {}", got - returned.begin() + 1,
                                                     got == returned.end() ? "missing" : Describe(*got),
                                                     wanted == expected.end() ? "none" : Describe(*wanted)));
}

/// Up to kRangesMax ranges of row ids. They may begin before the first row, and end behind the last.
std::vector<int64_t> DrawBorders(uint64_t rows, Random& random, Boundaries& boundaries) {
  std::set<int64_t> drawn;
  for (uint64_t left = 2 * random.Below(kRangesMax + 1); left > 0; --left) {
    drawn.insert(boundaries.NumberOr<int64_t>(random.Between(-1, static_cast<int64_t>(rows) + 1)));
  }
  return {drawn.begin(), std::next(drawn.begin(), std::ssize(drawn) / 2 * 2)};
}

}  // namespace

Query DrawSelect(const Table& table, uint64_t rows, bool all_columns, Random random, Probes& probes) {
  Boundaries boundaries(random, &probes);
  enum Shape : uint8_t { kAll, kFirst, kTop, kGroups };
  constexpr Shape kShapes[] = {kAll, kAll, kFirst, kTop, kTop, kGroups, kGroups};
  const Shape shape = kShapes[random.Below(std::size(kShapes))];
  Plan plan;
  const Zone& zone = kZones[random.Below(std::size(kZones))];
  plan.zone_offset = zone.offset;
  plan.request.set_time_zone_name(zone.name);
  plan.request.set_time_zone_offset(zone.offset);
  plan.request.set_flags(kSelectFlags);
  if (random.Chance(0.5)) plan.request.set_encode_type(tipb::TypeChunk);
  if (all_columns && random.Chance(0.3)) plan.source = random.Chance(0.7) ? Source::kByName : Source::kBySerial;
  plan.columns = all_columns ? ColumnsOf(plan.source) : std::vector{kCount, kAdded, kId};
  if (plan.source == Source::kTable) plan.borders = DrawBorders(rows, random, boundaries);
  plan.backwards = random.Chance(0.4);
  plan.overflows = plan.source != Source::kBySerial && shape != kFirst && random.Chance(0.05);
  ExpressionDrawer drawer(plan.columns, zone.offset, random.Split("expressions"));
  AddScan(plan, table);
  if (plan.overflows) {
    AddWhere(plan, drawer.Overflowing());
  } else if (random.Chance(all_columns ? 0.1 : 0.6)) {  // Most rows pass, so that a lost or repeated one shows.
    AddWhere(plan, drawer.AtLeast(kId, static_cast<int64_t>(random.Skewed(rows))));
  } else {
    AddWhere(plan, drawer.DrawCondition(kExpressionDepth));
  }
  if (shape == kFirst) AddLimit(plan, boundaries.NumberOr<uint64_t>(random.Below(kLimitMax + 1)));
  if (shape == kTop) AddOrderBy(plan, boundaries.NumberOr<uint64_t>(random.Below(kLimitMax + 1)), drawer, random);
  if (shape == kGroups) AddGroupBy(plan, drawer, random);
  for (uint32_t offset = 0; offset < plan.types.size(); ++offset) plan.request.add_output_offsets(offset);
  Query query{
      .computation = {.type = kDagRequestType,
                      .data = plan.request.SerializeAsString(),
                      .ranges = {},
                      .page_rows = shape == kAll ? boundaries.NumberOr<uint64_t>(random.Below(kPageRowsMax)) : 0,
                      .reverse = plan.backwards},
      .text = fmt::format("{} (UTC{:+} s{})", plan.text, zone.offset, plan.backwards ? ", backwards" : ""),
      .check = {}};
  for (size_t i = 0; i < plan.borders.size(); i += 2) {
    query.computation.ranges.push_back({table.RowKey(plan.borders[i]), table.RowKey(plan.borders[i + 1])});
    query.text += fmt::format(" [{}, {})", plan.borders[i], plan.borders[i + 1]);
  }
  if (plan.borders.empty()) query.computation.ranges = {table.RangeOf(plan.source)};
  query.check = std::bind_front(&CheckSelect, std::move(plan));
  return query;
}

}  // namespace orrery::sql
