#include "txn/coprocessor/support.h"

#include <fmt/core.h>

#include <utility>

#include "txn/coprocessor/columns.h"

namespace orrery::cop {
namespace {

constexpr int kScanColumnsMax = 4096 + 1;  // MySQL's limit and the hidden row id.

Status RefuseAny(std::initializer_list<std::pair<bool, const char*>> features) {
  for (const auto& [requested, name] : features) {
    if (requested) return Unsupported(name);
  }
  return Status::Ok();
}

/// `sort_keys`: names the operation if it works on the sort keys of strings rather than on their bytes; else null.
Status CheckScanColumns(const google::protobuf::RepeatedPtrField<tipb::ColumnInfo>& columns, const char* sort_keys) {
  if (columns.size() > kScanColumnsMax) return Unsupported(fmt::format("a scan of {} columns", columns.size()));
  for (const tipb::ColumnInfo& column : columns) {
    const int32_t type = column.tp();
    const bool known = (type >= 0 && type <= 16 && type != 14) || (type >= 245 && type <= 255);  // 14 is NEWDATE.
    if (!known) return Unsupported(fmt::format("the column type {}", type));
    if (column.array()) return Unsupported("an array column");
    if (column.column_id() < -1) return Unsupported(fmt::format("the virtual column {}", column.column_id()));
    if (sort_keys != nullptr && IsString(static_cast<ColumnType>(type)) &&
        CollationOf(column.collation()) != Collation::kBytes) {
      return Unsupported(fmt::format("{} under {}", sort_keys, CollationName(column.collation())));
    }
  }
  return Status::Ok();
}

Status CheckExecutorFields(const tipb::Executor& executor, uint32_t place) {
  const tipb::TableScan& table = executor.tbl_scan();
  const tipb::Aggregation& groups = executor.aggregation();
  bool rpn = !executor.selection().rpn_conditions().empty() || !groups.rpn_group_by().empty() ||
             !groups.rpn_agg_func().empty();
  for (const tipb::ByItem& item : executor.topn().order_by()) rpn |= item.has_rpn_expr();
  for (const tipb::Expr& function : groups.agg_func()) {
    const bool reads_rows =
        function.aggfuncmode() == tipb::CompleteMode || function.aggfuncmode() == tipb::Partial1Mode;
    const bool counts = function.tp() == tipb::Count || function.tp() == tipb::Avg;
    ORRERY_RETURN_IF_ERROR(RefuseAny({{counts && !reads_rows, "merging partial counts (aggFuncMode)"},
                                      {!function.order_by().empty(), "order_by in an aggregate function"}}));
  }
  ORRERY_RETURN_IF_ERROR(RefuseAny({
      {rpn, "an expression in RPN form"},
      {!table.primary_column_ids().empty() || !executor.idx_scan().primary_column_ids().empty(),
       "a clustered index (primary_column_ids)"},
      {!table.pushed_down_filter_conditions().empty(), "pushed_down_filter_conditions"},
      {!executor.topn().partition_by().empty() || !executor.limit().partition_by().empty(), "partition_by"},
      {!executor.limit().truncate_key_expr().empty(), "truncate_key_expr"},
      {executor.has_parent_idx() && executor.parent_idx() != place + 1, "a tree of executors (parent_idx)"},
  }));
  ORRERY_RETURN_IF_ERROR(CheckScanColumns(table.columns(), nullptr));
  return CheckScanColumns(executor.idx_scan().columns(), "an index scan");
}

}  // namespace

Status Unsupported(const std::string& what) {
  return Status(StatusCode::kInvalidArgument, what + " is not supported");
}

Status CheckSupported(const tipb::DAGRequest& request) {
  ORRERY_RETURN_IF_ERROR(RefuseAny({
      {request.is_rpn_expr(), "an expression in RPN form"},
      {request.has_root_executor(), "a tree of executors (root_executor)"},
      {!request.intermediate_output_channels().empty(), "intermediate_output_channels"},
      {request.output_offsets_size() > UINT16_MAX, "an answer of more than 65535 columns"},
      {request.div_precision_increment() > 30, "a div_precision_increment above 30"},
  }));
  uint32_t place = 0;
  for (const tipb::Executor& executor : request.executors())
    ORRERY_RETURN_IF_ERROR(CheckExecutorFields(executor, place++));
  return Status::Ok();
}

Status CheckSupported(const tipb::AnalyzeReq& request) {
  ORRERY_RETURN_IF_ERROR(RefuseAny({
      {request.idx_req().version() > 1 || request.col_req().version() > 1, "an ANALYZE version above 1"},
      {!request.col_req().primary_column_ids().empty(), "a clustered index (primary_column_ids)"},
      {!request.col_req().column_groups().empty(), "column_groups"},
  }));
  return CheckScanColumns(request.col_req().columns_info(), "ANALYZE");
}

Collation CollationOf(int32_t id) {
  if (id >= 0 || id == -63 || id == -309) return Collation::kBytes;  // binary, utf8mb4_0900_bin
  // utf8mb4_bin, latin1_bin, ascii_bin, utf8_bin
  return id == -46 || id == -47 || id == -65 || id == -83 ? Collation::kPaddedBytes : Collation::kUnsupported;
}

std::string CollationName(int32_t id) {
  return fmt::format("the collation with id {}", -int64_t{id});
}

}  // namespace orrery::cop
