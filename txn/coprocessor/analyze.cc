#include "txn/coprocessor/analyze.h"

#include <fmt/core.h>

#include "runtime/fiber/long_work.h"
#include "txn/coprocessor/dag.h"
#include "txn/coprocessor/sketches.h"
#include "txn/coprocessor/support.h"

namespace orrery::cop {
namespace {

constexpr int64_t kBucketsMax = 10000;
constexpr int64_t kColumnsMax = 4096;  // MySQL's.
constexpr int64_t kSamplesMax = 1000000;
constexpr int32_t kSketchDepthMax = 64;
constexpr int32_t kSketchWidthMax = 1 << 20;

Status CheckAtMost(const char* what, int64_t value, int64_t max, int64_t min = 0) {
  if (value >= min && value <= max) return Status::Ok();
  return Status(StatusCode::kInvalidArgument, fmt::format("{} is {}; it must be {} to {}", what, value, min, max));
}

Result<std::optional<FrequencySketch>> SketchOf(int32_t depth, int32_t width, Context& context) {
  ORRERY_RETURN_IF_ERROR(CheckAtMost("cmsketch_depth", depth, kSketchDepthMax));
  ORRERY_RETURN_IF_ERROR(CheckAtMost("cmsketch_width", width, kSketchWidthMax));
  // Each counter stands in the sketch, and again in the answer.
  ORRERY_RETURN_IF_ERROR(
      context.TakeMemory(2 * sizeof(uint32_t) * static_cast<size_t>(depth) * static_cast<size_t>(width)));
  std::optional<FrequencySketch> sketch;
  if (depth > 0 && width > 0) sketch.emplace(depth, width);
  return sketch;
}

/// Counts the values of the first column, of the first two together, and so on.
Result<Bytes> AnalyzeIndex(const tipb::AnalyzeIndexReq& request, const OpenPairs& open, Context& context) {
  ORRERY_RETURN_IF_ERROR(CheckAtMost("bucket_size", request.bucket_size(), kBucketsMax, 1));
  ORRERY_RETURN_IF_ERROR(CheckAtMost("num_columns", request.num_columns(), 1000));
  ORRERY_ASSIGN_OR_RETURN(auto frequencies, SketchOf(request.cmsketch_depth(), request.cmsketch_width(), context));
  tipb::IndexScan scan;
  for (int i = 0; i < request.num_columns(); ++i) scan.add_columns();
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Executor> entries, ScanIndex(scan, open));
  SortedHistogram histogram(static_cast<size_t>(request.bucket_size()));
  Row row;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const bool more, entries->Next(row));
    if (!more) break;
    Bytes together;
    for (size_t i = 0; i < row.size(); ++i) {
      AppendDatum(row[i], entries->forms()[i], together);
      if (frequencies) frequencies->Add(together);
      YieldAfterWork(WorkOfBytes(together.size()));
    }
    histogram.Add(together);
  }
  tipb::AnalyzeIndexResp response;
  histogram.Tell(*response.mutable_hist());
  if (frequencies) frequencies->Tell(*response.mutable_cms());
  return response.SerializeAsString();
}

/// One column: sketches of all values, and a sample in which each has the same chance to be (reservoir sampling,
/// Vitter 1985).
class Collector {
 public:
  Collector(const tipb::AnalyzeColumnsReq& request, std::optional<FrequencySketch> frequencies, Random random)
      : samples_max_(static_cast<size_t>(request.sample_size())),
        frequencies_(std::move(frequencies)),
        distinct_(static_cast<size_t>(request.sketch_size())),
        random_(random) {}

  Status Add(const Value& value, DatumForm form, Context& context) {
    if (value.null()) {
      ++nulls_;
      return Status::Ok();
    }
    ++count_;
    Bytes datum;
    // SQL servers look a duration up in the sketches as a plain integer.
    AppendDatum(value, form == DatumForm::kDuration ? DatumForm::kCompact : form, datum);
    YieldAfterWork(WorkOfBytes(datum.size()));
    total_bytes_ += static_cast<int64_t>(datum.size()) - 1;  // Without the flag.
    if (frequencies_) frequencies_->Add(datum);
    Bytes hashed;
    AppendDatum(Value::Of(datum), DatumForm::kCompact, hashed);
    distinct_.Add(hashed);
    return Sample(std::move(datum), context);
  }

  void Tell(tipb::SampleCollector& out) const {
    for (const Bytes& sample : samples_) {
      out.add_samples(sample);
      YieldAfterWork(WorkOfBytes(sample.size()));
    }
    out.set_null_count(nulls_);
    out.set_count(count_);
    out.set_total_size(total_bytes_);
    distinct_.Tell(*out.mutable_fm_sketch());
    if (frequencies_) frequencies_->Tell(*out.mutable_cm_sketch());
  }

 private:
  Status Sample(Bytes datum, Context& context) {
    if (samples_.size() < samples_max_) {
      return context.TakeMemory(sizeof(Bytes) + samples_.emplace_back(std::move(datum)).size());
    }
    const uint64_t place = random_.Below(static_cast<uint64_t>(count_));
    if (place >= samples_max_) return Status::Ok();
    context.GiveMemoryBack(samples_[place].size());
    samples_[place].swap(datum);
    return context.TakeMemory(samples_[place].size());
  }

  size_t samples_max_;
  std::vector<Bytes> samples_;
  int64_t nulls_ = 0;
  int64_t count_ = 0;
  int64_t total_bytes_ = 0;
  std::optional<FrequencySketch> frequencies_;
  DistinctSketch distinct_;
  Random random_;
};

/// The rows come by their numbers: of a column that is the row's number, a whole histogram can be made.
Result<Bytes> AnalyzeColumns(const tipb::AnalyzeColumnsReq& request, const OpenPairs& open, Random random,
                             Context& context) {
  ORRERY_RETURN_IF_ERROR(CheckAtMost("bucket_size", request.bucket_size(), kBucketsMax, 1));
  ORRERY_RETURN_IF_ERROR(CheckAtMost("sample_size", request.sample_size(), kSamplesMax));
  ORRERY_RETURN_IF_ERROR(CheckAtMost("sketch_size", request.sketch_size(), kSamplesMax));
  ORRERY_RETURN_IF_ERROR(CheckAtMost("the number of columns", request.columns_info_size(), kColumnsMax));
  tipb::TableScan scan;
  *scan.mutable_columns() = request.columns_info();
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Executor> rows, ScanTable(scan, open));
  const size_t first = request.columns_info_size() > 0 && request.columns_info(0).pk_handle() ? 1 : 0;
  SortedHistogram numbers(static_cast<size_t>(request.bucket_size()));
  std::vector<Collector> collectors;
  for (size_t i = first; i < rows->forms().size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(auto frequencies, SketchOf(request.cmsketch_depth(), request.cmsketch_width(), context));
    collectors.emplace_back(request, std::move(frequencies), random.Split(i));
  }
  Row row;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const bool more, rows->Next(row));
    if (!more) break;
    if (first == 1) {
      Bytes number;
      AppendDatum(row[0], rows->forms()[0], number);
      numbers.Add(number);
    }
    for (size_t i = first; i < row.size(); ++i) {
      ORRERY_RETURN_IF_ERROR(collectors[i - first].Add(row[i], rows->forms()[i], context));
    }
  }
  // One column at a time: concatenated messages parse as one.
  Bytes response;
  for (Collector& collector : collectors) {
    tipb::AnalyzeColumnsResp part;
    Collector(std::move(collector)).Tell(*part.add_collectors());
    part.AppendToString(&response);
  }
  tipb::AnalyzeColumnsResp rest;
  if (first == 1) numbers.Tell(*rest.mutable_pk_hist());
  rest.AppendToString(&response);
  return response;
}

}  // namespace

Result<Bytes> Analyze(const tipb::AnalyzeReq& request, const OpenPairs& open, Random random) {
  ORRERY_RETURN_IF_ERROR(CheckSupported(request));
  Context context(request.flags(), 0, kRequestMemoryMax);
  if (request.tp() == tipb::TypeIndex && request.has_idx_req()) return AnalyzeIndex(request.idx_req(), open, context);
  if (request.tp() == tipb::TypeColumn && request.has_col_req())
    return AnalyzeColumns(request.col_req(), open, random, context);
  return Status(StatusCode::kInvalidArgument,
                fmt::format("the way {} to analyze (tipb.AnalyzeType) is not there", static_cast<int>(request.tp())));
}

}  // namespace orrery::cop
