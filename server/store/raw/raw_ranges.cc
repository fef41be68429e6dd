#include "api/limits.h"
#include "api/pair_checksum.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"
#include "server/store/raw/raw_answers.h"
#include "server/store/raw/raw_service.h"

// The raw methods about many keys. They may wait for the disk, so each request gets a fiber.

namespace orrery {
namespace {

/// One entry of the log deletes at most this many rows of a range.
constexpr size_t kDeletedRowsMax = 1024;
/// What a pair of an answer takes in memory beside its key and value.
constexpr size_t kPairOverheadBytes = 160;

/// How much one scan may answer.
struct ScanLimit {
  uint64_t pairs = 0;
  size_t bytes = 0;
  bool keys_only = false;
};

/// Whether the scan ended at a limit.
template <class Response>
Result<bool> ScanRows(RawView& view, const RawKeys& keys, const KeySpan& range, bool reverse, const ScanLimit& limit,
                      ReadBudget::Ticket& ticket, size_t& bytes, Response& response) {
  uint64_t pairs = 0;
  bool more = false;
  Status failed;
  ORRERY_RETURN_IF_ERROR(view.Walk(range.begin, range.end, reverse, [&](ByteView row_key, ByteView value) {
    if (!keys.Holds(row_key)) return true;
    more = pairs >= limit.pairs || bytes >= limit.bytes;
    if (more) return false;
    Result<Bytes> key = keys.KeyOf(row_key);
    if (!key.ok()) {
      failed = key.status();
      return false;
    }
    ++pairs;
    bytes += key->size() + (limit.keys_only ? 0 : value.size());
    failed = ticket.Grow(bytes + static_cast<size_t>(response.kvs_size()) * kPairOverheadBytes);
    if (!failed.ok()) return false;
    kvrpcpb::KvPair& pair = *response.add_kvs();
    pair.set_key(*std::move(key));
    if (!limit.keys_only) pair.set_value(value.data(), value.size());
    return true;
  }));
  ORRERY_RETURN_IF_ERROR(failed);
  return more;
}

/// A client that names the right version of a region, and a range outside of it, or none, is told where the range is.
Status CheckRange(const Region& region, const KeySpan& range) {
  if (range.empty() || RangesOverlap(region.begin, region.end, range.begin, range.end)) return Status::Ok();
  return Status(StatusCode::kEpochNotMatch, ToString(region) + " holds no key of the range");
}

Status TooMuch() {
  return Status(StatusCode::kTooLarge,
                "the response would exceed " + std::to_string(kAnswerBytesMax) + " bytes: ask for fewer pairs");
}

}  // namespace

template <class Request, class Response>
void RawService::InFiber(const char* name, const CallContext& call, const Request& request, Reply<Response> reply,
                         Body<Request, Response> body) {
  if (reader_.fibers().full()) {
    Response busy;
    busy.mutable_region_error()->mutable_server_is_busy()->set_reason("too many reads are waiting for the disk");
    return reply(busy);
  }
  // False only if the node is ending: then nobody is answered.
  std::ignore = reader_.fibers().TrySpawn(FiberName(name, ++fibers_begun_), [this, name, call, request,
                                                                             reply = std::move(reply), body]() mutable {
    const StageTimes stages(parts_.runtime.scheduler);
    Response response;
    Bytes first_row;
    const Status status = (this->*body)(call, request, first_row, response);
    if (SlowLog& log = parts_.controls.slow_log; log.IsSlow(stages.total())) {
      log.Write(fmt::format("{} in region {}", name, request.context().region_id()), stages.total(), stages.ToString());
    }
    if (status.ok()) return reply(std::move(response));
    reply(Refusal<Response>(Origin(request.context()), status, first_row));
  });
}

void RawService::RawBatchGet(const CallContext& call, const kvrpcpb::RawBatchGetRequest& request,
                             Reply<kvrpcpb::RawBatchGetResponse> reply) {
  InFiber("RawBatchGet", call, request, std::move(reply), &RawService::GetAll);
}

Status RawService::GetAll(const CallContext& call, const kvrpcpb::RawBatchGetRequest& request, Bytes& first_row,
                          kvrpcpb::RawBatchGetResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const RawKeys keys, KeysOf(request));
  std::vector<Bytes> rows;
  BatchLimit limit;
  for (const std::string& key : request.keys()) {
    YieldAfterWork(WorkOfBytes(key.size()));
    ORRERY_ASSIGN_OR_RETURN(Bytes row, keys.Row(key));
    ORRERY_RETURN_IF_ERROR(limit.Add(keys.Bare(key), ByteView()));
    rows.push_back(std::move(row));
  }
  if (rows.empty()) return Status::Ok();
  first_row = rows.front();
  ORRERY_RETURN_IF_ERROR(reader_.Admit(request.context(), rows, first_row));
  return reader_.Read(request.context(), call.deadline, [&](RawView& view) -> Status {
    kvrpcpb::RawBatchGetResponse found;  // Freed before a wait for a split.
    ReadBudget::Ticket ticket(reader_.range_budget(), call.deadline);
    ORRERY_RETURN_IF_ERROR(ticket.Begin());
    size_t bytes = 0;
    for (size_t i = 0; i < rows.size(); ++i) {
      if (!view.region().Contains(rows[i])) {
        first_row = rows[i];
        return Status(StatusCode::kEpochNotMatch, ToString(view.region()) + " does not hold all of the keys");
      }
      ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> value, view.Get(rows[i]));
      if (!value) continue;
      bytes += value->size();
      if (bytes > kAnswerBytesMax) return TooMuch();
      ORRERY_RETURN_IF_ERROR(ticket.Grow(bytes));
      kvrpcpb::KvPair& pair = *found.add_pairs();
      pair.set_key(request.keys(static_cast<int>(i)));
      pair.set_value(*std::move(value));
    }
    response.Swap(&found);
    return Status::Ok();
  });
}

void RawService::RawScan(const CallContext& call, const kvrpcpb::RawScanRequest& request,
                         Reply<kvrpcpb::RawScanResponse> reply) {
  InFiber("RawScan", call, request, std::move(reply), &RawService::Scan);
}

Status RawService::Scan(const CallContext& call, const kvrpcpb::RawScanRequest& request, Bytes& first_row,
                        kvrpcpb::RawScanResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const RawKeys keys, KeysOf(request));
  const bool reverse = request.reverse();
  ORRERY_ASSIGN_OR_RETURN(const KeySpan range, reverse ? keys.Range(request.end_key(), request.start_key())
                                                       : keys.Range(request.start_key(), request.end_key()));
  first_row = range.begin;
  parts_.traffic.NoteWalk(RegionId(request.context().region_id()));
  const ScanLimit limit{
      .pairs = request.limit(),
      .bytes = request.bytes_max() == 0 ? kAnswerBytesMax : std::min<size_t>(request.bytes_max(), kAnswerBytesMax),
      .keys_only = request.key_only()};
  return reader_.Read(request.context(), call.deadline, [&](RawView& view) -> Status {
    kvrpcpb::RawScanResponse found;
    ORRERY_RETURN_IF_ERROR(CheckRange(view.region(), range));
    ReadBudget::Ticket ticket(reader_.range_budget(), call.deadline);
    ORRERY_RETURN_IF_ERROR(ticket.Begin());
    size_t bytes = 0;
    ORRERY_ASSIGN_OR_RETURN(const bool more, ScanRows(view, keys, range, reverse, limit, ticket, bytes, found));
    // Whoever sets no limit of bytes takes a short answer for the region's end.
    if (more && request.bytes_max() == 0 && bytes >= limit.bytes) return TooMuch();
    response.Swap(&found);
    response.set_more(more);
    return Status::Ok();
  });
}

void RawService::RawBatchScan(const CallContext& call, const kvrpcpb::RawBatchScanRequest& request,
                              Reply<kvrpcpb::RawBatchScanResponse> reply) {
  InFiber("RawBatchScan", call, request, std::move(reply), &RawService::ScanAll);
}

Status RawService::ScanAll(const CallContext& call, const kvrpcpb::RawBatchScanRequest& request, Bytes& first_row,
                           kvrpcpb::RawBatchScanResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const RawKeys keys, KeysOf(request));
  std::vector<KeySpan> ranges;
  for (const kvrpcpb::KeyRange& range : request.ranges()) {
    ORRERY_ASSIGN_OR_RETURN(KeySpan rows, request.reverse() ? keys.Range(range.end_key(), range.start_key())
                                                            : keys.Range(range.start_key(), range.end_key()));
    ranges.push_back(std::move(rows));
  }
  if (ranges.empty()) return Status::Ok();
  first_row = ranges.front().begin;
  parts_.traffic.NoteWalk(RegionId(request.context().region_id()));
  const ScanLimit limit{.pairs = request.each_limit(), .bytes = kAnswerBytesMax, .keys_only = request.key_only()};
  return reader_.Read(request.context(), call.deadline, [&](RawView& view) -> Status {
    kvrpcpb::RawBatchScanResponse found;
    ReadBudget::Ticket ticket(reader_.range_budget(), call.deadline);
    ORRERY_RETURN_IF_ERROR(ticket.Begin());
    size_t bytes = 0;
    for (const KeySpan& range : ranges) {
      ORRERY_RETURN_IF_ERROR(CheckRange(view.region(), range));
      ORRERY_RETURN_IF_ERROR(ScanRows(view, keys, range, request.reverse(), limit, ticket, bytes, found).status());
      if (bytes >= limit.bytes) return TooMuch();
    }
    response.Swap(&found);
    return Status::Ok();
  });
}

void RawService::RawDeleteRange(const CallContext& call, const kvrpcpb::RawDeleteRangeRequest& request,
                                Reply<kvrpcpb::RawDeleteRangeResponse> reply) {
  InFiber("RawDeleteRange", call, request, std::move(reply), &RawService::DeleteRange);
}

/// Each portion is read, then deleted: a key that is written between the two may go with it, or be spared.
Status RawService::DeleteRange(const CallContext& call, const kvrpcpb::RawDeleteRangeRequest& request, Bytes& first_row,
                               kvrpcpb::RawDeleteRangeResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const RawKeys keys, KeysOf(request));
  ORRERY_ASSIGN_OR_RETURN(KeySpan range, keys.Range(request.start_key(), request.end_key()));
  first_row = range.begin;
  const bool named = request.context().has_write_name();
  while (true) {
    std::vector<RowChange> rows;
    Bytes next_row;
    const auto collect = [&](RawView& view) -> Status {
      rows.clear();
      next_row.clear();
      ORRERY_RETURN_IF_ERROR(CheckRange(view.region(), range));
      return view.WalkAnyKeyspace(range.begin, range.end, false, [&](ByteView row_key, ByteView) {
        if (!keys.Holds(row_key)) return true;
        if (rows.size() >= kDeletedRowsMax) next_row = row_key;
        if (next_row.empty()) rows.push_back(RowChange{.key = Bytes(row_key), .value = std::nullopt});
        return next_row.empty();
      });
    };
    ORRERY_RETURN_IF_ERROR(reader_.Read(request.context(), call.deadline, collect));
    // A name has to be closed, even by nothing: else a late copy of the request would delete what is written later.
    if (rows.empty() && !named) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(const bool repeated, AwaitWrite(call, request.context(), std::move(rows)));
    ORRERY_PROBE(parts_.runtime.probes, "server.raw.range_portion_deleted");
    if (named && repeated) next_row = range.begin;  // Nobody remembers how far the first request came.
    if (!named && !next_row.empty()) {
      range.begin = std::move(next_row);
      continue;
    }
    response.set_more(!next_row.empty());
    if (next_row.empty()) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(*response.mutable_next_key(), keys.KeyOf(next_row));
    return Status::Ok();
  }
}

void RawService::RawChecksum(const CallContext& call, const kvrpcpb::RawChecksumRequest& request,
                             Reply<kvrpcpb::RawChecksumResponse> reply) {
  InFiber("RawChecksum", call, request, std::move(reply), &RawService::Checksum);
}

Status RawService::Checksum(const CallContext& call, const kvrpcpb::RawChecksumRequest& request, Bytes& first_row,
                            kvrpcpb::RawChecksumResponse& response) {
  const RawKeys keys(request.context());
  std::vector<KeySpan> ranges;
  for (const kvrpcpb::KeyRange& range : request.ranges()) {
    ORRERY_ASSIGN_OR_RETURN(KeySpan rows, keys.Range(range.start_key(), range.end_key()));
    ranges.push_back(std::move(rows));
  }
  if (ranges.empty()) return Status::Ok();
  first_row = ranges.front().begin;
  return reader_.Read(request.context(), call.deadline, [&](RawView& view) -> Status {
    PairChecksum sum;
    Status malformed;
    for (const KeySpan& range : ranges) {
      ORRERY_RETURN_IF_ERROR(CheckRange(view.region(), range));
      ORRERY_RETURN_IF_ERROR(view.Walk(range.begin, range.end, false, [&](ByteView row_key, ByteView value) {
        if (!keys.Holds(row_key)) return true;
        const Result<Bytes> key = RawKeys::UserKeyOf(row_key);
        if (!key.ok()) malformed = key.status();
        if (!key.ok()) return false;
        sum.Add(*key, value);
        return true;
      }));
    }
    ORRERY_RETURN_IF_ERROR(malformed);
    sum.WriteTo(response);
    return Status::Ok();
  });
}

}  // namespace orrery
