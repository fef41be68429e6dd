#include "txn/coprocessor/dag.h"

#include <fmt/core.h>
#include <google/protobuf/io/coded_stream.h>

#include <algorithm>

#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "txn/coprocessor/chunk.h"
#include "txn/coprocessor/support.h"

namespace orrery::cop {
namespace {

/// Of messages within messages.
constexpr int kDepthMax = 1000;
/// Each calls the one before it, on a fiber's stack. SQL servers send up to four.
constexpr int kExecutorsMax = 16;
constexpr int kRowsInChunk = 64;
/// A page ends here, however few rows it has.
constexpr size_t kPageBytes = size_t{8} << 20;

void Mark(const tipb::Expr& expr, std::vector<bool>& used) {
  if (expr.tp() == tipb::ColumnRef && expr.val().size() == sizeof(uint64_t)) {
    const auto column = static_cast<uint64_t>(OrderedInt(expr.val()));
    if (column < used.size()) used[column] = true;
  }
  for (const tipb::Expr& child : expr.children()) Mark(child, used);
}

/// Which of the scan's columns the request looks at. Behind an aggregation there are others.
std::vector<bool> UsedColumns(const tipb::DAGRequest& request) {
  std::vector<bool> used(static_cast<size_t>(request.executors(0).tbl_scan().columns_size()));
  for (const tipb::Executor& executor : request.executors()) {
    for (const tipb::Expr& condition : executor.selection().conditions()) Mark(condition, used);
    for (const tipb::ByItem& item : executor.topn().order_by()) Mark(item.expr(), used);
    for (const tipb::Expr& function : executor.aggregation().agg_func()) Mark(function, used);
    for (const tipb::Expr& key : executor.aggregation().group_by()) Mark(key, used);
    if (executor.tp() == tipb::TypeAggregation || executor.tp() == tipb::TypeStreamAgg) return used;
  }
  for (const uint32_t offset : request.output_offsets()) {
    if (offset < used.size()) used[offset] = true;
  }
  return used;
}

Result<std::unique_ptr<Executor>> Scan(const tipb::DAGRequest& request, const OpenPairs& open) {
  const tipb::Executor& first = request.executors(0);
  if (first.tp() == tipb::TypeTableScan && first.has_tbl_scan()) {
    return ScanTable(first.tbl_scan(), open, Scheduler::CallOnMainStack([&] { return UsedColumns(request); }));
  }
  if (first.tp() == tipb::TypeIndexScan && first.has_idx_scan()) return ScanIndex(first.idx_scan(), open);
  return Status(StatusCode::kInvalidArgument, "a request has to begin with the scan of a table or an index");
}

Result<std::unique_ptr<Executor>> Append(std::unique_ptr<Executor> source, const tipb::Executor& next,
                                         Context& context) {
  switch (next.tp()) {
    case tipb::TypeSelection: return Select(std::move(source), next.selection(), context);
    case tipb::TypeLimit: return LimitTo(std::move(source), next.limit().limit());
    case tipb::TypeTopN: return TakeTop(std::move(source), next.topn(), context);
    case tipb::TypeAggregation:
    case tipb::TypeStreamAgg:
      return Aggregate(std::move(source), next.aggregation(), next.tp() == tipb::TypeStreamAgg, context);
    default: return Unsupported(fmt::format("the executor {} (tipb.ExecType)", static_cast<int>(next.tp())));
  }
}

/// Fills in the summary of the executor that it wraps.
class Measured final : public Executor {
 public:
  Measured(std::unique_ptr<Executor> inner, Clock& clock, tipb::ExecutorExecutionSummary& summary)
      : inner_(std::move(inner)), clock_(clock), summary_(summary) {
    summary.set_time_processed_ns(0);
    summary.set_num_produced_rows(0);
    summary.set_num_iterations(0);
  }

  Result<bool> Next(Row& row) override {
    const Instant began = clock_.Now();
    Result<bool> more = inner_->Next(row);
    summary_.set_time_processed_ns(summary_.time_processed_ns() +
                                   static_cast<uint64_t>((clock_.Now() - began).count()));
    summary_.set_num_produced_rows(summary_.num_produced_rows() + (more.ok() && *more ? 1 : 0));
    summary_.set_num_iterations(summary_.num_iterations() + 1);
    return more;
  }
  const std::vector<DatumForm>& forms() const override { return inner_->forms(); }
  void Release() override { inner_->Release(); }

 private:
  std::unique_ptr<Executor> inner_;
  Clock& clock_;
  tipb::ExecutorExecutionSummary& summary_;
};

/// `number`: of the row, from 0 on.
Status AddDatums(const tipb::DAGRequest& request, const Row& row, const std::vector<DatumForm>& forms, uint64_t number,
                 Context& context, tipb::SelectResponse& response) {
  if (number % kRowsInChunk == 0) response.add_chunks();
  Bytes& rows = *response.mutable_chunks()->rbegin()->mutable_rows_data();
  for (const uint32_t offset : request.output_offsets()) {
    const size_t before = rows.size();
    AppendDatum(row[offset], forms[offset], rows);
    ORRERY_RETURN_IF_ERROR(context.TakeMemory(rows.size() - before));
    YieldAfterWork(WorkOfBytes(rows.size() - before));
  }
  return Status::Ok();
}

Status AddRows(const tipb::DAGRequest& request, Executor& last, uint64_t rows_max, Context& context,
               tipb::SelectResponse& response) {
  for (const uint32_t offset : request.output_offsets()) {
    if (offset >= last.forms().size()) {
      return Status(StatusCode::kInvalidArgument, fmt::format("column {} of {}", offset, last.forms().size()));
    }
  }
  std::optional<ChunkWriter> chunks = ChunkWriter::For(request, context.session().time_zone);
  const size_t memory = context.memory_left();
  const size_t bytes_max = rows_max == UINT64_MAX ? SIZE_MAX : kPageBytes;
  Row row;
  for (uint64_t count = 0; count < rows_max && memory - context.memory_left() < bytes_max; ++count) {
    ORRERY_ASSIGN_OR_RETURN(const bool more, last.Next(row));
    if (!more) break;
    YieldAfterWork();
    ORRERY_RETURN_IF_ERROR(chunks ? chunks->Add(row, context, response)
                                  : AddDatums(request, row, last.forms(), count, context, response));
  }
  if (chunks) chunks->Finish(response);
  return Status::Ok();
}

void Tell(const SqlMessage& message, tipb::Error& error) {
  error.set_code(static_cast<int32_t>(message.code));
  error.set_msg(message.text);
}

}  // namespace

bool InPages(const tipb::DAGRequest& request) {
  return std::all_of(request.executors().begin(), request.executors().end(), [](const tipb::Executor& executor) {
    return executor.tp() == tipb::TypeTableScan || executor.tp() == tipb::TypeIndexScan ||
           executor.tp() == tipb::TypeSelection;
  });
}

bool IsDescending(const tipb::DAGRequest& request) {
  if (request.executors().empty()) return false;
  const tipb::Executor& scan = request.executors(0);
  return scan.tp() == tipb::TypeIndexScan ? scan.idx_scan().desc() : scan.tbl_scan().desc();
}

Result<tipb::DAGRequest*> ParseDag(ByteView data, google::protobuf::Arena& arena) {
  return Scheduler::CallOnMainStack([&]() -> Result<tipb::DAGRequest*> {
    auto* request = google::protobuf::Arena::CreateMessage<tipb::DAGRequest>(&arena);
    google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(data.data()),
                                              static_cast<int>(data.size()));
    in.SetRecursionLimit(kDepthMax);
    const bool parsed = request->ParseFromCodedStream(&in) && in.ConsumedEntireMessage();
    request->DiscardUnknownFields();  // These may be nested, too, and are freed by recursion.
    if (parsed) return request;
    return Status(StatusCode::kInvalidArgument,
                  fmt::format("the data are malformed, or nested more than {} deep", kDepthMax));
  });
}

Result<tipb::SelectResponse> RunDag(const tipb::DAGRequest& request, const OpenPairs& open, size_t memory_max,
                                    uint64_t rows_max, MemoryAccount* account, Clock* clock) {
  ORRERY_RETURN_IF_ERROR(CheckSupported(request));
  if (request.executors().empty()) return Status(StatusCode::kInvalidArgument, "a request without executors");
  if (request.executors_size() > kExecutorsMax) {
    return Status(StatusCode::kInvalidArgument,
                  fmt::format("{} executors, at most {} are allowed", request.executors_size(), kExecutorsMax));
  }
  SqlSession session{.time_zone = {request.time_zone_name(), request.time_zone_offset()},
                     .sql_mode = request.sql_mode()};
  if (request.has_div_precision_increment())
    session.div_precision_increment = static_cast<int>(request.div_precision_increment());
  Context context(request.flags(), request.max_warning_count(), memory_max, std::move(session), account);
  tipb::SelectResponse response;
  std::unique_ptr<Executor> last;
  for (const tipb::Executor& next : request.executors()) {
    ORRERY_ASSIGN_OR_RETURN(last, last == nullptr ? Scan(request, open) : Append(std::move(last), next, context));
    if (request.collect_execution_summaries() && clock != nullptr)
      last = std::make_unique<Measured>(std::move(last), *clock, *response.add_execution_summaries());
  }
  const Status status =
      AddRows(request, *last, rows_max > 0 && InPages(request) ? rows_max : UINT64_MAX, context, response);
  last->Release();
  if (!status.ok()) {
    if (context.failure() == nullptr) return status;
    response.clear_chunks();
    Tell(*context.failure(), *response.mutable_error());
  }
  for (const SqlMessage& warning : context.warnings()) Tell(warning, *response.add_warnings());
  response.set_warning_count(static_cast<int64_t>(context.warning_count()));
  return response;
}

}  // namespace orrery::cop
