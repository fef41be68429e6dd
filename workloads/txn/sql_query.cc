#include "workloads/txn/sql_query.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

#include "api/proto/tipb.pb.h"
#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr int64_t kDagRequest = 103;
constexpr int32_t kBigint = 8;        // MySQL's number of the type.
constexpr int32_t kAtLeastInt = 130;  // tipb.ScalarFuncSig.GEInt.
constexpr int32_t kOutOfMemory = 1038;
constexpr int64_t kHandleColumn = 3;
constexpr uint64_t kSign = uint64_t{1} << 63;
constexpr uint64_t kRangesMax = 3;
constexpr uint64_t kLimitMax = 40;
constexpr uint64_t kPageRowsMax = 60;

/// Of the scan, and of the rows of answers that are not totals.
enum Place : uint8_t { kAmount, kGroup, kNumber };
/// In what order ORDER BY has them.
constexpr Place kOrder[] = {kGroup, kAmount, kNumber};

tipb::Expr ColumnAt(int64_t offset) {
  tipb::Expr column;
  column.set_tp(tipb::ColumnRef);
  column.set_val(OrderedNumber(offset));
  return column;
}

void AddScan(int64_t table, bool backwards, tipb::DAGRequest& request) {
  tipb::TableScan& scan = *request.add_executors()->mutable_tbl_scan();
  scan.set_table_id(table);
  scan.set_desc(backwards);
  for (const int64_t id : {kAmountColumn, kGroupColumn, kHandleColumn}) {
    tipb::ColumnInfo& column = *scan.add_columns();
    column.set_column_id(id);
    column.set_tp(kBigint);
    column.set_pk_handle(id == kHandleColumn);
  }
}

void AddCondition(Place place, int64_t least, tipb::DAGRequest& request) {
  tipb::Executor& filter = *request.add_executors();
  filter.set_tp(tipb::TypeSelection);
  tipb::Expr& condition = *filter.mutable_selection()->add_conditions();
  condition.set_tp(tipb::ScalarFunc);
  condition.set_sig(kAtLeastInt);
  *condition.add_children() = ColumnAt(place);
  tipb::Expr& bound = *condition.add_children();
  bound.set_tp(tipb::Int64);
  bound.set_val(OrderedNumber(least));
}

void AddFunction(tipb::ExprType type, Place place, tipb::Aggregation& aggregation) {
  tipb::Expr& function = *aggregation.add_agg_func();
  function.set_tp(type);
  function.mutable_field_type()->set_tp(kBigint);
  *function.add_children() = ColumnAt(place);
}

/// By order a group comes in many parts, for the table is in another: they are added up like those of regions.
void AddTotals(bool by_order, tipb::DAGRequest& request) {
  tipb::Executor& groups = *request.add_executors();
  groups.set_tp(by_order ? tipb::TypeStreamAgg : tipb::TypeAggregation);
  AddFunction(tipb::Count, kNumber, *groups.mutable_aggregation());
  AddFunction(tipb::Count, kAmount, *groups.mutable_aggregation());
  AddFunction(tipb::Sum, kAmount, *groups.mutable_aggregation());
  *groups.mutable_aggregation()->add_group_by() = ColumnAt(kGroup);
}

void AddTop(const std::vector<bool>& descending, uint64_t limit, tipb::DAGRequest& request) {
  tipb::Executor& top = *request.add_executors();
  top.set_tp(tipb::TypeTopN);
  top.mutable_topn()->set_limit(limit);
  for (size_t i = 0; i < std::size(kOrder); ++i) {
    tipb::ByItem& item = *top.mutable_topn()->add_order_by();
    *item.mutable_expr() = ColumnAt(kOrder[i]);
    item.set_desc(descending[i]);
  }
}

void AddLimit(uint64_t limit, tipb::DAGRequest& request) {
  tipb::Executor& first = *request.add_executors();
  first.set_tp(tipb::TypeLimit);
  first.mutable_limit()->set_limit(limit);
}

/// Behind a flag: nothing, eight bytes that compare as numbers do, or a varint that alternates between the signs.
Status TakeNumber(Decoder& decoder, std::optional<int64_t>& number) {
  switch (decoder.Fixed8()) {
    case 0: number.reset(); break;
    case 3: number = static_cast<int64_t>(decoder.BigEndian64() ^ kSign); break;
    case 8: number = Straighten(decoder.Varint()); break;
    default: return Status(StatusCode::kCorruption, "a store computed a value that is not a number");
  }
  return decoder.ok() ? Status::Ok() : decoder.Finish("what a store computed");
}

/// Of a chunk whose rows stand one behind the other.
Status TakeDatums(Decoder& decoder, size_t columns, std::vector<SqlRow>& rows) {
  while (!decoder.AtEnd()) {
    SqlRow& row = rows.emplace_back(columns);
    for (std::optional<int64_t>& number : row) ORRERY_RETURN_IF_ERROR(TakeNumber(decoder, number));
  }
  return Status::Ok();
}

/// Of one whose columns do: how many rows there are, and nulls; a bit for each row that is none; eight bytes a number.
Status TakeColumns(Decoder& decoder, size_t columns, std::vector<SqlRow>& rows) {
  const size_t first = rows.size();
  for (size_t column = 0; column < columns; ++column) {
    const uint32_t count = decoder.Fixed32();
    const bool has_nulls = decoder.Fixed32() > 0;
    const ByteView present = has_nulls ? decoder.Raw((count + 7) / 8) : ByteView();
    if (!decoder.ok() || count > decoder.remaining() / sizeof(uint64_t)) break;  // Finish complains.
    if (column == 0) rows.resize(first + count, SqlRow(columns));
    if (rows.size() != first + count) return Status(StatusCode::kCorruption, "a store's columns differ in length");
    for (size_t row = 0; row < count; ++row) {
      const auto number = static_cast<int64_t>(decoder.Fixed64());
      if (!has_nulls || (present[row / 8] >> row % 8 & 1) != 0) rows[first + row][column] = number;
    }
  }
  return decoder.Finish("what a store computed");
}

Status TakeRows(const Bytes& answer, size_t columns, std::vector<SqlRow>& rows) {
  tipb::SelectResponse response;
  if (!response.ParseFromString(answer)) return Status(StatusCode::kCorruption, "a store returned a malformed result");
  if (response.has_error()) {
    const bool scarce = response.error().code() == kOutOfMemory;
    return Status(scarce ? StatusCode::kTooLarge : StatusCode::kCorruption, "a store: " + response.error().msg());
  }
  for (const tipb::Chunk& chunk : response.chunks()) {
    Decoder decoder(chunk.rows_data());
    const bool in_columns = response.encode_type() == tipb::TypeChunk;
    ORRERY_RETURN_IF_ERROR(in_columns ? TakeColumns(decoder, columns, rows) : TakeDatums(decoder, columns, rows));
  }
  return Status::Ok();
}

/// A total of a group, and more of it.
void Add(const SqlRow& more, SqlRow& total) {
  for (size_t i = 0; i + 1 < total.size(); ++i) {
    if (more[i]) total[i] = total[i].value_or(0) + *more[i];
  }
}

}  // namespace

SqlQuery SqlQuery::Draw(int64_t table, uint64_t rows, Random draw) {
  SqlQuery query;
  query.table_ = table;
  query.kind_ = static_cast<Kind>(draw.Below(3));
  std::set<int64_t> drawn;
  for (uint64_t i = 2 * draw.Below(kRangesMax + 1); i > 0; --i) {
    drawn.insert(static_cast<int64_t>(draw.Below(rows + 1)));
  }
  const std::vector<int64_t> borders(drawn.begin(), drawn.end());
  for (size_t i = 0; i + 1 < borders.size(); i += 2) {
    query.ranges_.push_back({.begin = borders[i], .end = borders[i + 1]});
  }
  if (query.ranges_.empty()) query.ranges_.push_back({.begin = 0, .end = static_cast<int64_t>(rows)});
  query.by_amount_ = draw.Chance(0.3);
  query.least_ = query.by_amount_ ? draw.Between(-1000, 500) : static_cast<int64_t>(draw.Skewed(rows));
  query.backwards_ = draw.Chance(0.5);
  for (size_t i = 0; i < query.descending_.size(); ++i) query.descending_[i] = draw.Chance(0.5);
  query.limit_ = 1 + draw.Below(kLimitMax);
  if (draw.Split("all").Chance(0.3)) query.kind_ = Kind::kAll;
  if (query.kind_ == Kind::kAll) query.page_rows_ = draw.Split("pages").Below(kPageRowsMax);
  query.groups_by_order_ = draw.Split("by order").Chance(0.5);
  query.in_chunks_ = draw.Split("chunks").Chance(0.5);
  return query;
}

Computation SqlQuery::ForStores() const {
  tipb::DAGRequest request;
  if (in_chunks_) request.set_encode_type(tipb::TypeChunk);
  AddScan(table_, InOrder() && backwards_, request);
  AddCondition(by_amount_ ? kAmount : kNumber, least_, request);
  switch (kind_) {
    case Kind::kTotals: AddTotals(groups_by_order_, request); break;
    case Kind::kTop: AddTop(descending_, limit_, request); break;
    case Kind::kFirst: AddLimit(limit_, request); break;
    case Kind::kAll: break;
  }
  const uint32_t columns = kind_ == Kind::kTotals ? 4 : 3;
  for (uint32_t offset = 0; offset < columns; ++offset) request.add_output_offsets(offset);
  Computation computation{
      .type = kDagRequest, .data = request.SerializeAsString(), .ranges = {}, .page_rows = page_rows_};
  computation.reverse = InOrder() && backwards_;
  for (const Numbers& range : ranges_) {
    computation.ranges.push_back({.begin = TableRowKey(table_, range.begin), .end = TableRowKey(table_, range.end)});
  }
  return computation;
}

TxnRange SqlQuery::Rows() const {
  return {.begin = TableRowKey(table_, ranges_.front().begin), .end = TableRowKey(table_, ranges_.back().end)};
}

Result<std::vector<SqlRow>> SqlQuery::FromStores(const std::vector<Bytes>& answers) const {
  std::vector<SqlRow> parts;
  for (const Bytes& answer : answers) {
    ORRERY_RETURN_IF_ERROR(TakeRows(answer, kind_ == Kind::kTotals ? 4 : 3, parts));
  }
  return Together(std::move(parts));
}

std::vector<SqlRow> SqlQuery::FromRows(const std::vector<TableRow>& rows) const {
  std::vector<SqlRow> parts;
  for (const TableRow& row : rows) {
    if (!Wants(row)) continue;
    if (kind_ == Kind::kTotals) {
      parts.push_back({1, row.amount ? 1 : 0, row.amount, row.group});
    } else {
      parts.push_back({row.amount, row.group, row.number});
    }
  }
  if (InOrder() && backwards_) std::reverse(parts.begin(), parts.end());
  return Together(std::move(parts));
}

bool SqlQuery::Wants(const TableRow& row) const {
  const auto holds = [&row](const Numbers& range) { return range.begin <= row.number && row.number < range.end; };
  if (std::none_of(ranges_.begin(), ranges_.end(), holds)) return false;
  return by_amount_ ? row.amount && *row.amount >= least_ : row.number >= least_;
}

/// Null is less than any number.
bool SqlQuery::IsBefore(const SqlRow& a, const SqlRow& b) const {
  for (size_t i = 0; i < std::size(kOrder); ++i) {
    const std::optional<int64_t>& left = a[kOrder[i]];
    const std::optional<int64_t>& right = b[kOrder[i]];
    if (left != right) return descending_[i] ? right < left : left < right;
  }
  return false;
}

std::vector<SqlRow> SqlQuery::Together(std::vector<SqlRow> parts) const {
  if (kind_ == Kind::kTotals) {
    std::map<std::optional<int64_t>, SqlRow> totals;
    for (const SqlRow& part : parts) {
      const auto [total, added] = totals.try_emplace(part.back(), part);
      if (!added) Add(part, total->second);
    }
    parts.clear();
    for (auto& [group, total] : totals) parts.push_back(std::move(total));
    return parts;
  }
  if (kind_ == Kind::kTop) {
    std::sort(parts.begin(), parts.end(), [this](const SqlRow& a, const SqlRow& b) { return IsBefore(a, b); });
  }
  if (kind_ != Kind::kAll) parts.resize(std::min<size_t>(parts.size(), limit_));
  return parts;
}

std::string SqlQuery::ToString() const {
  const auto way = [](bool descending) { return descending ? " desc" : ""; };
  std::string text =
      kind_ == Kind::kTotals ? "count(number), count(amount), sum(amount), the_group" : "amount, the_group, number";
  for (const Numbers& range : ranges_) text += fmt::format(" [{}, {})", range.begin, range.end);
  text += fmt::format(" where {} >= {}", by_amount_ ? "amount" : "number", least_);
  switch (kind_) {
    case Kind::kTotals: return text + " group by the_group";
    case Kind::kTop:
      return text + fmt::format(" order by the_group{}, amount{}, number{} limit {}", way(descending_[0]),
                                way(descending_[1]), way(descending_[2]), limit_);
    case Kind::kFirst: return text + fmt::format(" in order{} limit {}", way(backwards_), limit_);
    case Kind::kAll: return text + fmt::format(" in order{}", way(backwards_));
  }
  ORRERY_UNREACHABLE("a query of no kind");
}

}  // namespace orrery
