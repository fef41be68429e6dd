#include <algorithm>
#include <iterator>

#include "api/keys/keys.h"
#include "client/kv_client.h"
#include "client/raw_keys.h"
#include "runtime/base/probe.h"
#include "runtime/base/status_wire.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/runtime.h"

// The raw methods of stores, as API V2 has them: keys go with mode and keyspace in front.

namespace orrery {
namespace {

using raw_keys::PlainBorder;
using raw_keys::PlainRange;

constexpr size_t kPrefixBytes = 4;

Status CheckOrder(ByteView start, const std::optional<Bytes>& end) {
  if (!end || *end >= start) return Status::Ok();
  return Status(StatusCode::kInvalidArgument, "end is before start");
}

void Address(const Region& region, kvrpcpb::Context& context) {
  context.set_region_id(region.id.value());
  context.mutable_region_epoch()->set_version(region.epoch.version);
  context.mutable_region_epoch()->set_conf_ver(region.epoch.conf_version);
  context.set_api_version(kvrpcpb::APIVersion::V2);
}

/// A scan whose attempts time out asks for ever fewer rows, down to so many.
constexpr uint32_t kShortPageRows = 100;

void SetName(const WriteId& id, kvrpcpb::Context& context, uint64_t cut_at_version = UINT64_MAX) {
  kvrpcpb::WriteName& name = *context.mutable_write_name();
  name.set_cut_at_version(cut_at_version);
  name.set_opened_ms(id.session.opened_ms);
  name.set_random(id.session.random);
  name.set_number(id.number);
  name.set_lowest_unanswered(id.lowest_unanswered);
}

/// What is wrong with the request itself; empty if nothing is.
template <class Response>
std::string ErrorIn(const Response& response) {
  if constexpr (requires { response.kvs(); }) {
    return response.kvs_size() > 0 ? response.kvs(0).error().abort() : std::string();
  } else if constexpr (requires { response.pairs(); }) {
    return response.pairs_size() > 0 ? response.pairs(0).error().abort() : std::string();
  } else {
    return response.error();
  }
}

/// Ends a number on every way out of a write.
class NumberGuard {
 public:
  NumberGuard(std::shared_ptr<Session> session, WaitQueue& room)
      : session_(std::move(session)), room_(room), number_(session_->Begin()) {}
  ~NumberGuard() {
    session_->Finish(number_);
    if (session_->HasRoom()) room_.NotifyAll();
  }
  NumberGuard(const NumberGuard&) = delete;
  NumberGuard& operator=(const NumberGuard&) = delete;

  uint64_t number() const { return number_; }

 private:
  std::shared_ptr<Session> session_;
  WaitQueue& room_;
  uint64_t number_;
};

Status AtomicBatchStatus(const Status& status) {
  if (status.code() != StatusCode::kEpochNotMatch) return status;
  return Status(StatusCode::kInvalidArgument,
                "the keys of the batch lie in more than one region, and only within one a batch is atomic");
}

constexpr auto kAnyRegion = [](const Region&) { return true; };

}  // namespace

Bytes KvClient::Plain(ByteView user_key) const {
  return PlainKey(KeyMode::kRaw, sender_.options().keyspace, user_key);
}

Bytes KvClient::RowOf(ByteView user_key) const {
  return RowKey(KeyMode::kRaw, sender_.options().keyspace, user_key);
}

Status ScanRequest::Validate() const {
  if (limit == 0 || limit > kScanPairsMax) {
    return Status(StatusCode::kInvalidArgument,
                  "limit is " + std::to_string(limit) + "; it must be 1 to " + std::to_string(kScanPairsMax));
  }
  if (bytes_max == 0 || bytes_max > kScanBytesMax) {
    return Status(StatusCode::kInvalidArgument,
                  "bytes_max is " + std::to_string(bytes_max) + "; it must be 1 to " + std::to_string(kScanBytesMax));
  }
  return CheckOrder(start, end);
}

template <class Request, class Response>
KvClient::Outcome KvClient::Ask(const KeyPlace& place, StoreMethod method, Request& request, Response& response,
                                Fits fits, Deadline deadline, Duration patience) {
  const auto refusal_in = [&response](const Bytes& payload) -> std::optional<RegionRefusal> {
    if (!response.ParseFromString(payload)) {
      return RegionRefusal{.status = Status(StatusCode::kCorruption, "a store sent a malformed answer"), .detail = {}};
    }
    if (response.has_region_error()) return RefusalOf(response.region_error());
    std::string error = ErrorIn(response);
    if (error.empty()) return std::nullopt;
    return RegionRefusal{.status = StatusFromWire(StatusCode::kInvalidArgument, std::move(error)), .detail = {}};
  };
  const auto encode = [&](const RequestSender::Attempt& to) -> std::optional<Bytes> {
    if (!fits(to.region)) return std::nullopt;
    Address(to.region, *request.mutable_context());
    return request.SerializeAsString();
  };
  return sender_.SendToPlace(
      place, {.method = method, .encode = encode, .refusal_in = refusal_in, .patience = patience}, deadline);
}

template <class Request, class Response>
Status KvClient::ReadRows(const KeyPlace& place, StoreMethod method, Request& request, Response& response, Fits fits,
                          Deadline deadline, Duration patience) {
  return Ask(place, method, request, response, fits, deadline, patience).Verdict();
}

Result<std::optional<Bytes>> KvClient::Get(Bytes key, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  kvrpcpb::RawGetRequest request;
  request.set_key(Plain(key));
  kvrpcpb::RawGetResponse response;
  ORRERY_RETURN_IF_ERROR(
      ReadRows(KeyPlace{.row_key = RowOf(key)}, StoreMethod::kRawGet, request, response, kAnyRegion, deadline));
  if (response.not_found()) return std::optional<Bytes>();
  return std::optional<Bytes>(std::move(*response.mutable_value()));
}

Result<TimeToLive> KvClient::GetTtl(Bytes key, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  kvrpcpb::RawGetKeyTTLRequest request;
  request.set_key(Plain(key));
  kvrpcpb::RawGetKeyTTLResponse response;
  ORRERY_RETURN_IF_ERROR(
      ReadRows(KeyPlace{.row_key = RowOf(key)}, StoreMethod::kRawGetKeyTtl, request, response, kAnyRegion, deadline));
  return TimeToLive{.found = !response.not_found(), .seconds = response.ttl()};
}

Result<std::vector<std::optional<Bytes>>> KvClient::BatchGet(const std::vector<Bytes>& keys, Deadline deadline) {
  std::vector<Bytes> rows;
  std::vector<size_t> left;
  for (const Bytes& key : keys) {
    ORRERY_RETURN_IF_ERROR(ValidateKey(key));
    left.push_back(rows.size());
    rows.push_back(RowOf(key));
  }
  std::vector<std::optional<Bytes>> values(keys.size());
  while (!left.empty()) {
    ORRERY_ASSIGN_OR_RETURN(const std::shared_ptr<RegionCache::Route> route,
                            sender_.Locate(KeyPlace{.row_key = rows[left.front()]}, deadline));
    kvrpcpb::RawBatchGetRequest request;
    std::vector<size_t> piece;
    std::vector<size_t> rest;
    BatchLimit limit;
    for (const size_t i : left) {
      const bool joins = route->region.Contains(rows[i]) && limit.HasRoom(keys[i], ByteView());
      (joins ? piece : rest).push_back(i);
      if (!joins) continue;
      ORRERY_RETURN_IF_ERROR(limit.Add(keys[i], ByteView()));
      request.add_keys(Plain(keys[i]));
    }
    const auto holds_all = [&](const Region& region) {
      return std::all_of(piece.begin(), piece.end(), [&](size_t i) { return region.Contains(rows[i]); });
    };
    kvrpcpb::RawBatchGetResponse response;
    const Status status = ReadRows(KeyPlace{.row_key = rows[piece.front()]}, StoreMethod::kRawBatchGet, request,
                                   response, holds_all, deadline);
    if (status.code() == StatusCode::kEpochNotMatch) continue;  // The region was split: cut anew.
    ORRERY_RETURN_IF_ERROR(status);
    // Absent keys are left out, the others keep their order.
    int next = 0;
    for (size_t i = 0; i < piece.size() && next < response.pairs_size(); ++i) {
      kvrpcpb::KvPair& pair = *response.mutable_pairs(next);
      if (pair.key() != request.keys(static_cast<int>(i))) continue;
      values[piece[i]] = std::move(*pair.mutable_value());
      ++next;
    }
    left = std::move(rest);
  }
  return values;
}

Result<ScanResponse> KvClient::Scan(ScanRequest request, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(request.Validate());
  const PlainRange range(sender_.options().keyspace, request.start, request.end);
  ScanResponse page;
  if (range.first == range.behind) return page;
  kvrpcpb::RawScanRequest message;
  message.set_start_key(request.reverse ? range.behind : range.first);
  message.set_end_key(request.reverse ? range.first : range.behind);
  message.set_reverse(request.reverse);
  message.set_key_only(request.keys_only);
  KeyPlace place{.row_key = request.reverse ? range.end_row : range.first_row, .before = request.reverse};
  size_t bytes = 0;
  while (true) {
    message.set_limit(request.limit - static_cast<uint32_t>(page.pairs.size()));
    message.set_bytes_max(request.bytes_max - static_cast<uint32_t>(bytes));
    Region asked;
    Instant sent = runtime_.clock.Now();
    const auto note = [&](const Region& region) {
      // A page that takes longer to read than an attempt lasts would never arrive.
      const bool timed_out = runtime_.clock.Now() - sent >= sender_.options().attempt_timeout;
      if (timed_out && message.limit() >= 2 * kShortPageRows) message.set_limit(message.limit() / 2);
      sent = runtime_.clock.Now();
      asked = region;
      return true;
    };
    kvrpcpb::RawScanResponse part;
    ORRERY_RETURN_IF_ERROR(ReadRows(place, StoreMethod::kRawScan, message, part, note, deadline, scan_patience_));
    scan_patience_ = 2 * (runtime_.clock.Now() - sent);
    for (kvrpcpb::KvPair& pair : *part.mutable_kvs()) {
      bytes += pair.key().size() + pair.value().size();
      page.pairs.push_back(KeyValue{.key = pair.key().substr(kPrefixBytes), .value = std::move(*pair.mutable_value())});
    }
    const bool ended = request.reverse ? asked.begin <= range.first_row : range.EndsIn(asked);
    page.more = part.more() || !ended;
    if (part.more() || ended || page.pairs.size() >= request.limit || bytes >= request.bytes_max) return page;
    ++scan_continuations_;
    place.row_key = request.reverse ? asked.begin : asked.end;
    message.set_start_key(PlainBorder(place.row_key, message.start_key()));
  }
}

Result<std::vector<ScanResponse>> KvClient::BatchScan(std::vector<ScanRequest> requests, Deadline deadline) {
  std::vector<ScanResponse> pages;
  for (ScanRequest& request : requests) {
    ORRERY_ASSIGN_OR_RETURN(ScanResponse page, Scan(std::move(request), deadline));
    pages.push_back(std::move(page));
  }
  return pages;
}

Result<RangeChecksum> KvClient::Checksum(Bytes start, std::optional<Bytes> end, Deadline deadline) {
  return ChecksumInSteps(std::move(start), std::move(end), [deadline] { return deadline; });
}

Result<RangeChecksum> KvClient::ChecksumInSteps(Bytes start, std::optional<Bytes> end,
                                                FunctionRef<Deadline()> next_deadline) {
  ORRERY_RETURN_IF_ERROR(CheckOrder(start, end));
  const PlainRange range(sender_.options().keyspace, start, end);
  RangeChecksum sum;
  if (range.first == range.behind) return sum;
  kvrpcpb::RawChecksumRequest request;
  kvrpcpb::KeyRange& keys = *request.add_ranges();
  keys.set_start_key(range.first);
  keys.set_end_key(range.behind);
  KeyPlace place{.row_key = range.first_row};
  while (true) {
    Region asked;
    const auto note = [&](const Region& region) {
      asked = region;
      return true;
    };
    kvrpcpb::RawChecksumResponse part;
    ORRERY_RETURN_IF_ERROR(ReadRows(place, StoreMethod::kRawChecksum, request, part, note, next_deadline()));
    sum.checksum ^= part.checksum();
    sum.pairs += part.total_kvs();
    sum.bytes += part.total_bytes();
    if (range.EndsIn(asked)) return sum;
    place.row_key = asked.end;
    keys.set_start_key(PlainBorder(asked.end, keys.start_key()));
  }
}

template <class Request, class Response>
Status KvClient::WriteRows(const std::vector<Bytes>& rows, StoreMethod method, Request& request, Response& response,
                           Fits fits, Deadline deadline, Duration patience) {
  ORRERY_ASSIGN_OR_RETURN(const std::shared_ptr<Session> session, AwaitRoom(rows.front(), deadline));
  const NumberGuard guard(session, room_);
  SetName(session->IdOf(guard.number()), *request.mutable_context());
  const auto holds_all = [&](const Region& region) {
    const auto held = [&region](const Bytes& row) { return region.Contains(row); };
    return std::all_of(rows.begin(), rows.end(), held) && fits(region);
  };
  const Outcome outcome =
      Ask(KeyPlace{.row_key = rows.front()}, method, request, response, holds_all, deadline, patience);
  return EndOfWrite(session, outcome);
}

Status KvClient::EndOfWrite(const std::shared_ptr<Session>& session, const Outcome& outcome) {
  if (outcome.status.ok()) return Status::Ok();
  if (outcome.status.code() == StatusCode::kNoSpace) return outcome.status;  // The region has logged the refusal.
  if (outcome.may_be_copied && !outcome.maybe_applied && outcome.status.code() == StatusCode::kUnknownOutcome) {
    ORRERY_PROBE(runtime_.probes, "client.refusal_may_be_copied");
  }
  if (outcome.status.code() == StatusCode::kNotFound) {
    // The region has forgotten the session or the number, and with it what a copy of this write may have done.
    ORRERY_PROBE(runtime_.probes, "client.session_expired");
    if (session_ == session) session_.reset();
    return UnknownOutcome(outcome.status);
  }
  return outcome.may_have_effect() ? UnknownOutcome(outcome.status) : outcome.status;
}

Status KvClient::Put(Bytes key, Bytes value, Deadline deadline, uint64_t ttl_s) {
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  ORRERY_RETURN_IF_ERROR(ValidateValue(value));
  kvrpcpb::RawPutRequest request;
  request.set_key(Plain(key));
  request.set_value(std::move(value));
  request.set_ttl(ttl_s);
  kvrpcpb::RawPutResponse response;
  return WriteRows({RowOf(key)}, StoreMethod::kRawPut, request, response, kAnyRegion, deadline);
}

Status KvClient::Delete(Bytes key, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  kvrpcpb::RawDeleteRequest request;
  request.set_key(Plain(key));
  kvrpcpb::RawDeleteResponse response;
  return WriteRows({RowOf(key)}, StoreMethod::kRawDelete, request, response, kAnyRegion, deadline);
}

Result<KvClient::SwapOutcome> KvClient::CompareAndSwap(Bytes key, std::optional<Bytes> expected,
                                                       std::optional<Bytes> desired, Deadline deadline,
                                                       uint64_t ttl_s) {
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  if (expected) ORRERY_RETURN_IF_ERROR(ValidateValue(*expected));
  if (desired) ORRERY_RETURN_IF_ERROR(ValidateValue(*desired));
  kvrpcpb::RawCASRequest request;
  request.set_key(Plain(key));
  request.set_previous_not_exist(!expected);
  if (expected) request.set_previous_value(*std::move(expected));
  request.set_delete_(!desired);
  if (desired) request.set_value(*std::move(desired));
  request.set_ttl(ttl_s);
  while (true) {
    kvrpcpb::RawCASResponse response;
    ORRERY_RETURN_IF_ERROR(
        WriteRows({RowOf(key)}, StoreMethod::kRawCompareAndSwap, request, response, kAnyRegion, deadline));
    if (response.previous_forgotten()) {
      // The comparison failed for good, at an attempt whose answer was lost. What it found, only a new one can tell.
      ORRERY_PROBE(runtime_.probes, "client.comparison_asked_again");
      continue;
    }
    SwapOutcome outcome{.swapped = response.succeed(), .current = std::nullopt};
    if (!outcome.swapped && !response.previous_not_exist()) {
      outcome.current = std::move(*response.mutable_previous_value());
    }
    return outcome;
  }
}

Status KvClient::PutTogether(std::vector<KeyValue> pairs, Deadline deadline, uint64_t ttl_s) {
  if (pairs.empty()) return Status::Ok();
  kvrpcpb::RawBatchPutRequest request;
  std::vector<Bytes> rows;
  BatchLimit limit;
  for (KeyValue& pair : pairs) {
    ORRERY_RETURN_IF_ERROR(limit.Add(pair.key, pair.value));
    rows.push_back(RowOf(pair.key));
    kvrpcpb::KvPair& message = *request.add_pairs();
    message.set_key(Plain(pair.key));
    message.set_value(std::move(pair.value));
  }
  request.add_ttls(ttl_s);
  kvrpcpb::RawBatchPutResponse response;
  return AtomicBatchStatus(WriteRows(rows, StoreMethod::kRawBatchPut, request, response, kAnyRegion, deadline));
}

Result<size_t> KvClient::CountInFirstRegion(const std::vector<ByteView>& keys, Deadline deadline) {
  ORRERY_ASSERT(!keys.empty());
  ORRERY_ASSIGN_OR_RETURN(const RequestSender::Route route, sender_.Locate({.row_key = RowOf(keys.front())}, deadline));
  const auto is_outside = [&](ByteView key) { return !route->region.Contains(RowOf(key)); };
  return static_cast<size_t>(std::find_if(keys.begin() + 1, keys.end(), is_outside) - keys.begin());
}

Status KvClient::Write(std::vector<Mutation> batch, Deadline deadline) {
  WriteOp op = WriteOp::Batch(std::move(batch));
  ORRERY_RETURN_IF_ERROR(ValidateWrite(op));
  // Where a method of 00001bd will do, it is used.
  const auto is_delete = [](const Mutation& mutation) { return mutation.is_delete; };
  if (std::none_of(op.batch.begin(), op.batch.end(), is_delete)) {
    std::vector<KeyValue> pairs;
    for (Mutation& mutation : op.batch) pairs.push_back({std::move(mutation.key), std::move(mutation.value)});
    return PutTogether(std::move(pairs), deadline);
  }
  std::vector<Bytes> rows;
  for (const Mutation& mutation : op.batch) rows.push_back(RowOf(mutation.key));
  if (std::all_of(op.batch.begin(), op.batch.end(), is_delete)) {
    kvrpcpb::RawBatchDeleteRequest request;
    for (const Mutation& mutation : op.batch) request.add_keys(Plain(mutation.key));
    kvrpcpb::RawBatchDeleteResponse response;
    return AtomicBatchStatus(WriteRows(rows, StoreMethod::kRawBatchDelete, request, response, kAnyRegion, deadline));
  }
  kvrpcpb::PrewriteRequest request;
  for (Mutation& mutation : op.batch) {
    kvrpcpb::Mutation& message = *request.add_mutations();
    message.set_op(mutation.is_delete ? kvrpcpb::Del : kvrpcpb::Put);
    message.set_key(Plain(mutation.key));
    message.set_value(std::move(mutation.value));
  }
  kvrpcpb::RawBatchPutResponse response;
  return AtomicBatchStatus(WriteRows(rows, StoreMethod::kRawMutate, request, response, kAnyRegion, deadline));
}

Result<WriteResponse> KvClient::Apply(WriteOp op, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(ValidateWrite(op));
  const Bytes row = RowOf(op.kind == WriteKind::kBatch ? op.batch.front().key : op.key);
  SwapOutcome outcome{.swapped = true};
  switch (op.kind) {
    case WriteKind::kPut: ORRERY_RETURN_IF_ERROR(Put(op.key, *std::move(op.value), deadline)); break;
    case WriteKind::kDelete: ORRERY_RETURN_IF_ERROR(Delete(op.key, deadline)); break;
    case WriteKind::kBatch: ORRERY_RETURN_IF_ERROR(Write(std::move(op.batch), deadline)); break;
    case WriteKind::kCompareAndSwap: {
      ORRERY_ASSIGN_OR_RETURN(outcome, CompareAndSwap(op.key, std::move(op.expected), std::move(op.value), deadline));
      break;
    }
  }
  return WriteResponse{
      .applied = outcome.swapped, .current = std::move(outcome.current), .index = AppliedIndexAt(row, deadline)};
}

LogIndex KvClient::AppliedIndexAt(const Bytes& row_key, Deadline deadline) {
  const auto encode = [](const RequestSender::Attempt& to) {
    return std::optional(Encode(ChecksumRequest{.region = to.region.id}));
  };
  const Outcome outcome =
      sender_.SendToPlace(KeyPlace{.row_key = row_key}, {.method = KvMethod::kMembers, .encode = encode}, deadline);
  if (!outcome.status.ok()) return LogIndex();
  return Decode<MembersResponse>(outcome.payload).value_or(MembersResponse()).applied;
}

Status KvClient::BatchPut(std::vector<KeyValue> pairs, Deadline deadline, uint64_t ttl_s) {
  for (const KeyValue& pair : pairs) ORRERY_RETURN_IF_ERROR(BatchLimit().Add(pair.key, pair.value));
  std::vector<BatchRow> rows;
  for (KeyValue& pair : pairs) {
    rows.push_back(BatchRow{.row_key = RowOf(pair.key), .key = Plain(pair.key), .value = std::move(pair.value)});
  }
  return WriteEach(std::move(rows), StoreMethod::kRawBatchPut, ttl_s, deadline);
}

Status KvClient::BatchDelete(std::vector<Bytes> keys, Deadline deadline) {
  std::vector<BatchRow> rows;
  for (const Bytes& key : keys) {
    ORRERY_RETURN_IF_ERROR(ValidateKey(key));
    rows.push_back(BatchRow{.row_key = RowOf(key), .key = Plain(key), .value = {}});
  }
  return WriteEach(std::move(rows), StoreMethod::kRawBatchDelete, 0, deadline);
}

/// Portion by portion, each under a number of its own.
Status KvClient::WriteEach(std::vector<BatchRow> rows, StoreMethod method, uint64_t ttl_s, Deadline deadline) {
  bool in_doubt = false;
  auto next = rows.begin();
  while (next != rows.end()) {
    BatchLimit limit;
    std::vector<BatchRow> portion;
    for (; next != rows.end() && limit.HasRoom(next->key, next->value); ++next) {
      limit.Count(next->key, next->value);
      portion.push_back(std::move(*next));
    }
    const Status status = WritePortion(std::move(portion), method, ttl_s, deadline, in_doubt);
    if (!status.ok() && in_doubt) return UnknownOutcome(status);
    ORRERY_RETURN_IF_ERROR(status);
  }
  return Status::Ok();
}

/// Takes the rows that lie in the region of the first one out of `rows`, and says which version of it that is.
Result<std::vector<KvClient::BatchRow>> KvClient::CutPiece(std::vector<BatchRow>& rows, uint64_t& version,
                                                           Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const std::shared_ptr<RegionCache::Route> route,
                          sender_.Locate(KeyPlace{.row_key = rows.front().row_key}, deadline));
  version = route->region.epoch.version;
  const auto behind = std::stable_partition(rows.begin(), rows.end(),
                                            [&](const BatchRow& row) { return route->region.Contains(row.row_key); });
  std::vector<BatchRow> piece(std::make_move_iterator(rows.begin()), std::make_move_iterator(behind));
  rows.erase(rows.begin(), behind);
  return piece;
}

/// A portion is cut by regions, and each piece has a number of its own. A piece that may have had its effect before its
/// region was split is cut again under the same number: the parts of a split both know what the whole did.
Status KvClient::WritePortion(std::vector<BatchRow> rows, StoreMethod method, uint64_t ttl_s, Deadline deadline,
                              bool& in_doubt) {
  std::shared_ptr<Session> session;
  std::optional<NumberGuard> guard;
  std::vector<BatchRow> doubtful;  // They keep the number.
  uint64_t cut_at = UINT64_MAX;
  while (!rows.empty() || !doubtful.empty()) {
    const bool is_new = doubtful.empty();
    if (is_new) {
      guard.reset();
      ORRERY_ASSIGN_OR_RETURN(session, AwaitRoom(rows.front().row_key, deadline));
      guard.emplace(session, room_);
      cut_at = UINT64_MAX;
    }
    uint64_t version = 0;
    ORRERY_ASSIGN_OR_RETURN(std::vector<BatchRow> piece, CutPiece(is_new ? rows : doubtful, version, deadline));
    const Outcome outcome = WritePiece(session->IdOf(guard->number()), cut_at, piece, method, ttl_s, deadline);
    if (outcome.status.code() != StatusCode::kEpochNotMatch) {
      ORRERY_RETURN_IF_ERROR(EndOfWrite(session, outcome));
      in_doubt = true;
      continue;
    }
    in_doubt |= outcome.may_have_effect();
    cut_at = std::min(cut_at, version);
    std::vector<BatchRow>& back = is_new && !outcome.may_have_effect() ? rows : doubtful;
    back.insert(back.begin(), std::make_move_iterator(piece.begin()), std::make_move_iterator(piece.end()));
  }
  return Status::Ok();
}

KvClient::Outcome KvClient::WritePiece(const WriteId& id, uint64_t cut_at_version, const std::vector<BatchRow>& rows,
                                       StoreMethod method, uint64_t ttl_s, Deadline deadline) {
  const KeyPlace place{.row_key = rows.front().row_key};
  const auto holds_all = [&](const Region& region) {
    return std::all_of(rows.begin(), rows.end(), [&](const BatchRow& row) { return region.Contains(row.row_key); });
  };
  if (method == StoreMethod::kRawBatchDelete) {
    kvrpcpb::RawBatchDeleteRequest request;
    SetName(id, *request.mutable_context(), cut_at_version);
    for (const BatchRow& row : rows) request.add_keys(row.key);
    kvrpcpb::RawBatchDeleteResponse response;
    return Ask(place, method, request, response, holds_all, deadline);
  }
  kvrpcpb::RawBatchPutRequest request;
  SetName(id, *request.mutable_context(), cut_at_version);
  for (const BatchRow& row : rows) {
    kvrpcpb::KvPair& pair = *request.add_pairs();
    pair.set_key(row.key);
    pair.set_value(row.value);
  }
  request.add_ttls(ttl_s);
  kvrpcpb::RawBatchPutResponse response;
  return Ask(place, method, request, response, holds_all, deadline);
}

/// Stores delete a portion for each request, which has a number of its own.
Status KvClient::DeleteRange(Bytes start, std::optional<Bytes> end, Deadline deadline) {
  return DeleteRangeInSteps(std::move(start), std::move(end), [deadline] { return deadline; });
}

Status KvClient::DeleteRangeInSteps(Bytes start, std::optional<Bytes> end, FunctionRef<Deadline()> next_deadline,
                                    const std::string& family) {
  ORRERY_RETURN_IF_ERROR(CheckOrder(start, end));
  const PlainRange range(sender_.options().keyspace, start, end);
  if (range.first == range.behind) return Status::Ok();
  kvrpcpb::RawDeleteRangeRequest request;
  request.set_start_key(range.first);
  request.set_end_key(range.behind);
  request.set_cf(family);
  Bytes next_row = range.first_row;
  Duration patience = {};
  Deadline deadline = next_deadline();
  ChangeScope portions;
  while (true) {
    Region asked;
    const auto note = [&](const Region& region) {
      asked = region;
      return true;
    };
    kvrpcpb::RawDeleteRangeResponse response;
    const Status status =
        WriteRows({next_row}, StoreMethod::kRawDeleteRange, request, response, note, deadline, patience);
    ORRERY_RETURN_IF_ERROR(portions.Conclude(status));
    if (!response.more() && range.EndsIn(asked)) return Status::Ok();
    // A store cannot tell a repeated request how far the first one came. One that is slower than the attempts would
    // be asked for the same portion until the deadline.
    if (response.more() && response.next_key() == request.start_key()) {
      patience = std::min<Duration>(2 * std::max(patience, sender_.options().attempt_timeout), minutes(1));
    } else {
      deadline = next_deadline();
    }
    request.set_start_key(response.more() ? response.next_key() : PlainBorder(asked.end, request.start_key()));
    next_row = response.more() ? Memcomparable(response.next_key()) : asked.end;
  }
}

}  // namespace orrery
