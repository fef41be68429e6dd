#include <fmt/core.h>

#include <algorithm>
#include <iterator>

#include "workloads/sql/expression.h"
#include "workloads/sql/query.h"

namespace orrery::sql {
namespace {

constexpr int64_t kDagRequestType = 103;
/// Truncation is a warning, and the statement is a SELECT.
constexpr uint64_t kSelectFlags = 2 | 32;
constexpr int32_t kErrorOutOfMemory = 1038;
constexpr int32_t kErrorOutOfRange = 1690;
constexpr int kExpressionDepth = 2;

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
    for (const Column column : ColumnsOf(plan.source)) {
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

void AddOrderBy(Plan& plan, ExpressionDrawer& drawer, Random& random) {
  const Expression key = drawer.Draw(drawer.DrawType(), kExpressionDepth);
  const Expression id = drawer.Reference(kId);
  const bool descending = random.Chance(0.5);
  const size_t limit = 1 + random.Below(20);
  tipb::TopN& top = *AddExecutor(plan, tipb::TypeTopN).mutable_topn();
  top.set_limit(limit);
  for (const Expression* item : {&key, &id}) {
    tipb::ByItem& by = *top.add_order_by();
    *by.mutable_expr() = item->message;
    by.set_desc(descending);
  }
  plan.text += fmt::format(" ORDER BY ({}, id){} LIMIT {}", key.text, descending ? " DESC" : "", limit);
  plan.combine = [key = key.evaluate, id = id.evaluate, descending, limit](std::vector<Row>& rows) {
    std::ranges::sort(rows, std::less<>(), [&](const Row& row) { return Row{key(row), id(row)}; });
    if (descending) std::ranges::reverse(rows);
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

std::vector<Row> ExpectedRows(const Plan& plan, const std::vector<Row>& table) {
  const auto positive = [](const Row& row) { return row[kCount] > Cell(int64_t{0}); };
  if (plan.overflows && std::ranges::any_of(table, positive)) return {OutOfRangeMarker()};
  std::vector<Row> rows;
  for (const Row& row : Project(table, plan.source)) {
    if (IsTrue(plan.condition(row))) rows.push_back(plan.partial(row));
  }
  plan.combine(rows);
  return rows;
}

Result<std::vector<Row>> ReturnedRows(const Plan& plan, const std::vector<Bytes>& answers) {
  std::vector<Row> rows;
  for (const Bytes& answer : answers) {
    tipb::SelectResponse response;
    if (!response.ParseFromString(answer)) return Status(StatusCode::kCorruption, "a malformed SelectResponse");
    if (response.error().code() == kErrorOutOfRange) return std::vector<Row>{OutOfRangeMarker()};
    if (response.has_error()) {
      const bool refused = response.error().code() == kErrorOutOfMemory;
      return Status(refused ? StatusCode::kTooLarge : StatusCode::kCorruption, response.error().msg());
    }
    ORRERY_ASSIGN_OR_RETURN(std::vector<Row> part, DecodeRows(response, plan.types, plan.zone_offset));
    if (plan.backwards) std::ranges::reverse(part);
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

}  // namespace

Query DrawSelect(const Table& table, Random random) {
  Plan plan;
  const Zone& zone = kZones[random.Below(std::size(kZones))];
  plan.zone_offset = zone.offset;
  plan.request.set_time_zone_name(zone.name);
  plan.request.set_time_zone_offset(zone.offset);
  plan.request.set_flags(kSelectFlags);
  if (random.Chance(0.5)) plan.request.set_encode_type(tipb::TypeChunk);
  if (random.Chance(0.3)) plan.source = random.Chance(0.7) ? Source::kByName : Source::kBySerial;
  plan.backwards = random.Chance(0.3);
  plan.overflows = plan.source != Source::kBySerial && random.Chance(0.05);
  ExpressionDrawer drawer(ColumnsOf(plan.source), zone.offset, random.Split("expressions"));
  AddScan(plan, table);
  AddWhere(plan, plan.overflows ? drawer.Overflowing() : drawer.DrawCondition(kExpressionDepth));
  const uint64_t shape = random.Below(4);
  if (shape == 1) AddOrderBy(plan, drawer, random);
  if (shape > 1) AddGroupBy(plan, drawer, random);
  for (uint32_t offset = 0; offset < plan.types.size(); ++offset) plan.request.add_output_offsets(offset);
  Query query{.computation = {.type = kDagRequestType,
                              .data = plan.request.SerializeAsString(),
                              .ranges = {table.RangeOf(plan.source)}},
              .text = fmt::format("{} (UTC{:+} s)", plan.text, zone.offset),
              .check = {}};
  query.check = std::bind_front(&CheckSelect, std::move(plan));
  return query;
}

}  // namespace orrery::sql
