#include "api/limits.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/txn/reads.h"
#include "txn/coprocessor/analyze.h"
#include "txn/coprocessor/checksum.h"
#include "txn/coprocessor/dag.h"
#include "txn/mvcc/scan.h"

// What SQL servers want computed: txn/coprocessor does it, over the rows of one region as of one timestamp.

namespace orrery {
namespace {

/// Others get their turn after so many rows.
constexpr uint64_t kRowsInTurn = 256;
/// So much may a request keep where the simulator wants it to end for lack of memory.
constexpr size_t kScarceMemory = 1024;
constexpr size_t kScanBufferBytes = size_t{256} << 10;
constexpr size_t kWorkOfOpeningRange = 10;

/// Takes the chunks out of `answer`, yielding between them: concatenated messages parse as one.
Bytes SerializeByChunk(tipb::SelectResponse& answer) {
  Bytes data;
  data.reserve(answer.ByteSizeLong());
  for (tipb::Chunk& chunk : *answer.mutable_chunks()) {
    YieldAfterWork(WorkOfBytes(chunk.rows_data().size()));
    tipb::SelectResponse part;
    part.add_chunks()->Swap(&chunk);
    part.AppendToString(&data);
  }
  answer.clear_chunks();
  answer.AppendToString(&data);
  return data;
}

}  // namespace

/// The pairs of a request's ranges, as its transaction sees them. Ends at the first lock in the way.
class TxnReads::RegionPairs final : public cop::PairSource {
 public:
  struct Progress {
    Bytes last_row;  ///< The row key that was read last; empty: none.
    bool reverse = false;
    bool ended = false;
    bool unreadable = false;  ///< The store itself could not read a row.
  };
  /// They outlive it.
  struct Parts {
    Runtime& runtime;
    TxnCall& call;
    const RegionSnapshot& snapshot;
    const txn::ReadView& view;
    const std::vector<KeySpan>& ranges;
    kvrpcpb::LockInfo& lock;  ///< The one in the way.
    Progress& progress;
  };
  RegionPairs(const Parts& parts, bool reverse)
      : parts_(parts),
        reading_(&parts.runtime.process.memory()),
        reverse_(reverse),
        rows_in_turn_(parts.runtime.probes.Buggify("server.txn.coprocessor_pauses", 0.5) ? 3 : kRowsInTurn) {
    parts_.progress.reverse = reverse;
  }

  Result<std::optional<cop::StoredPair>> Next() override {
    if (rows_ == 0) ORRERY_RETURN_IF_ERROR(reading_.Set(kScanBufferBytes));
    if (++rows_ % rows_in_turn_ == 0) {
      parts_.runtime.scheduler.Yield();
      if (parts_.call.deadline.PassedAt(parts_.runtime.clock.Now())) {
        return Status(StatusCode::kTimeout, "the request took too long");
      }
    }
    while (true) {
      if (!scan_ && !NextRange()) {
        parts_.progress.ended = true;
        return std::optional<cop::StoredPair>();
      }
      Result<std::optional<txn::SeenRow>> next = scan_->Next();
      parts_.progress.unreadable = !next.ok();
      if (!next.ok()) return next.status();
      std::optional<txn::SeenRow>& row = *next;
      if (!row) {
        scan_.reset();
        continue;
      }
      if (row->lock) {
        parts_.lock = ToProto(*row->lock, row->row_key, parts_.call.keys);
        return Status(StatusCode::kConflict, "a key is locked");
      }
      ORRERY_ASSERT(row->commit <= parts_.view.at);
      parts_.call.read.Count(parts_.snapshot.region(), row->row_key.size() + row->value.size());
      ORRERY_RETURN_IF_ERROR(reading_.Set(std::max(reading_.bytes(), row->value.size())));
      parts_.progress.last_row = std::move(row->row_key);
      return std::optional(
          cop::StoredPair{.key = parts_.call.keys.ClientKey(parts_.progress.last_row), .value = std::move(row->value)});
    }
  }

 private:
  bool NextRange() {
    if (next_ == parts_.ranges.size()) return false;
    const KeySpan& range = parts_.ranges[reverse_ ? parts_.ranges.size() - 1 - next_ : next_];
    ++next_;
    YieldAfterWork(kWorkOfOpeningRange);
    scan_.emplace(parts_.snapshot, parts_.view,
                  txn::MvccScan::Options{.begin = range.begin, .end = range.end, .reverse = reverse_});
    return true;
  }

  Parts parts_;
  MemoryAccount::Charge reading_;  ///< For what its scan has read ahead, or for its largest value.
  bool reverse_;
  uint64_t rows_in_turn_;
  size_t next_ = 0;
  uint64_t rows_ = 0;
  std::optional<txn::MvccScan> scan_;
};

Result<std::vector<KeySpan>> TxnReads::RangesOf(TxnCall& call, const coprocessor::Request& request) {
  if (request.ranges().empty()) return Status(StatusCode::kInvalidArgument, "the request has no ranges");
  std::vector<KeySpan> ranges;
  for (const coprocessor::KeyRange& range : request.ranges()) {
    YieldAfterWork();
    if (range.start() >= range.end()) return Status(StatusCode::kInvalidArgument, "a range is empty or reversed");
    KeySpan rows{.begin = call.keys.Row(range.start()), .end = call.keys.Row(range.end())};
    if (ranges.empty() || rows.begin >= ranges.back().end) {
      ranges.push_back(std::move(rows));
      continue;
    }
    // TiDB sends overlapping ranges for prefix indexes and index joins, and means their union. A page could not say
    // which of them it has covered.
    if (rows.begin < ranges.back().begin || request.paging_size() > 0) {
      return Status(StatusCode::kInvalidArgument, "the ranges are not in order");
    }
    ranges.back().end = std::max(ranges.back().end, rows.end);
  }
  call.row_key = ranges.front().begin;
  return ranges;
}

Status TxnReads::Compute(TxnCall& call, const coprocessor::Request& request, coprocessor::Response& response) {
  google::protobuf::Arena arena;
  const tipb::DAGRequest* dag = nullptr;
  tipb::AnalyzeReq analysis;
  tipb::ChecksumRequest checksum;
  const bool analyzes = request.tp() == cop::kAnalyzeRequest;
  if (request.tp() == cop::kDagRequest) {
    ORRERY_ASSIGN_OR_RETURN(dag, cop::ParseDag(request.data(), arena));
  } else if (!analyzes && request.tp() != cop::kChecksumRequest) {
    return Status(StatusCode::kInvalidArgument,
                  "requests of type " + std::to_string(request.tp()) + " are not supported; only 103, 104 and 105 are");
  } else if (!(analyzes ? analysis.ParseFromString(request.data()) : checksum.ParseFromString(request.data()))) {
    return Status(StatusCode::kInvalidArgument, "the data is malformed");
  }
  ORRERY_ASSIGN_OR_RETURN(const std::vector<KeySpan> ranges, RangesOf(call, request));
  const uint64_t fallback =
      dag != nullptr ? dag->start_ts_fallback() : std::max(analysis.start_ts_fallback(), checksum.start_ts_fallback());
  ORRERY_ASSIGN_OR_RETURN(const txn::ReadView view,
                          ViewOf(call, request.start_ts() != 0 ? request.start_ts() : fallback));
  ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot, Read(call, view.at, ranges));
  const Region& region = snapshot.region();
  if (!region.Contains(ranges.front().begin) || (!region.end.empty() && ranges.back().end > region.end)) {
    return Status(StatusCode::kEpochNotMatch, ToString(region) + " does not hold all of the ranges");
  }
  RegionPairs::Progress progress;
  const RegionPairs::Parts parts{.runtime = runtime_,
                                 .call = call,
                                 .snapshot = snapshot,
                                 .view = view,
                                 .ranges = ranges,
                                 .lock = *response.mutable_locked(),
                                 .progress = progress};
  const cop::OpenPairs open = [&parts](bool reverse) { return std::make_unique<RegionPairs>(parts, reverse); };
  const auto compute = [&]() -> Status {
    if (dag != nullptr) return ComputeDag(*dag, open, request.paging_size(), response);
    if (analyzes) return ComputeAnalysis(analysis, open, response);
    ORRERY_ASSIGN_OR_RETURN(*response.mutable_data(), cop::Checksum(checksum, open));
    return Status::Ok();
  };
  const Status status = compute();
  if (status.code() == StatusCode::kConflict) {
    ORRERY_PROBE(runtime_.probes, "server.txn.coprocessor_met_lock");
    return Status::Ok();
  }
  response.clear_locked();
  if (status.code() == StatusCode::kCorruption && !progress.unreadable) {
    // The store has kept what it was given. Only damage to its own records is a reason to end it.
    return Status(StatusCode::kInvalidArgument,
                  "at the row " + Printable(progress.last_row) + ": " + std::string(status.message()));
  }
  const bool paged =
      request.paging_size() > 0 && dag != nullptr && cop::InPages(*dag) && response.other_error().empty();
  if (status.ok() && paged && !progress.ended && !progress.last_row.empty()) {
    const Bytes last = call.keys.ClientKey(progress.last_row);
    response.mutable_range()->set_start(progress.reverse ? last : request.ranges().begin()->start());
    response.mutable_range()->set_end(progress.reverse ? request.ranges().rbegin()->end() : last + '\0');
  }
  if (response.ByteSizeLong() <= std::min(kAnswerBytesMax, call.answer_bytes_max)) return status;
  response.clear_other_error();
  return Status(StatusCode::kTooLarge, "Out of memory: the response is too large");
}

Status TxnReads::ComputeDag(const tipb::DAGRequest& request, const cop::OpenPairs& open, uint64_t rows_max,
                            coprocessor::Response& response) {
  const bool scarce = runtime_.probes.Buggify("server.txn.coprocessor_memory", 0.05);
  ORRERY_ASSIGN_OR_RETURN(tipb::SelectResponse answer,
                          cop::RunDag(request, open, scarce ? kScarceMemory : cop::kRequestMemoryMax, rows_max,
                                      &runtime_.process.memory(), &runtime_.clock));
  response.set_data(SerializeByChunk(answer));
  // Some clients only look here. The field must be UTF-8, and the message may quote any bytes.
  if (answer.has_error()) {
    response.set_other_error("[types:" + std::to_string(answer.error().code()) + "]" +
                             Printable(answer.error().msg(), SIZE_MAX));
  }
  const bool lacks_memory = answer.error().code() == static_cast<int32_t>(cop::SqlError::kOutOfMemory);
  return lacks_memory ? Status(StatusCode::kTooLarge, answer.error().msg()) : Status::Ok();
}

Status TxnReads::ComputeAnalysis(const tipb::AnalyzeReq& request, const cop::OpenPairs& open,
                                 coprocessor::Response& response) {
  ORRERY_ASSIGN_OR_RETURN(*response.mutable_data(),
                          cop::Analyze(request, open, runtime_.random.Split("analyze").Split(++analyses_)));
  return Status::Ok();
}

}  // namespace orrery
