#include "faults/trace/snapshot_read.h"

#include <algorithm>

#include "api/proto/feedpb.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "server/store/txn/messages.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {
namespace {

using Read = VersionAudit::Read;

/// Nothing unless the answer is one of a snapshot.
template <class Request, class Response>
std::optional<Read> BeginRead(const Request& request, const Response& response) {
  const kvrpcpb::Context& context = request.context();
  if (response.has_region_error() || response.has_error()) return std::nullopt;
  if (context.isolation_level() != kvrpcpb::SI || Timestamp(request.version()) == txn::kNewest) return std::nullopt;
  Read read{.at = Timestamp(request.version())};
  for (const uint64_t start : context.committed_locks()) read.committed_locks.emplace(start);
  for (const uint64_t start : context.resolved_locks()) read.resolved_locks.emplace(start);
  return read;
}

void AddKey(const Bytes& row, Read& read) {
  read.ranges.emplace_back(row, row + '\0');
}

/// Returns the row key.
Bytes AddPair(const TxnKeys& keys, const kvrpcpb::KvPair& pair, Read& read) {
  Bytes row = keys.Row(pair.error().has_locked() ? pair.error().locked().key() : pair.key());
  if (pair.has_error()) {
    read.blocked.insert(row);
  } else {
    read.found[row] = pair.value();
  }
  return row;
}

std::optional<Read> ReadOf(const kvrpcpb::GetRequest& request, const kvrpcpb::GetResponse& response) {
  std::optional<Read> read = BeginRead(request, response);
  if (!read) return read;
  const Bytes row = TxnKeys::Of(request.context()).Row(request.key());
  AddKey(row, *read);
  if (!response.not_found()) read->found[row] = response.value();
  return read;
}

std::optional<Read> ReadOf(const kvrpcpb::BatchGetRequest& request, const kvrpcpb::BatchGetResponse& response) {
  std::optional<Read> read = BeginRead(request, response);
  if (!read) return read;
  const TxnKeys keys = TxnKeys::Of(request.context());
  read->whole_values = request.head_bytes() == 0;
  for (const std::string& key : request.keys()) AddKey(keys.Row(key), *read);
  for (const kvrpcpb::KvPair& pair : response.pairs()) AddPair(keys, pair, *read);
  return read;
}

std::optional<Read> ReadOf(const kvrpcpb::ScanRequest& request, const kvrpcpb::ScanResponse& response,
                           const Region* region) {
  std::optional<Read> read = BeginRead(request, response);
  // The range of a region that has changed since is unknown.
  if (!read || region == nullptr || region->epoch.version != request.context().region_epoch().version())
    return std::nullopt;
  const TxnKeys keys = TxnKeys::Of(request.context());
  read->whole_values = request.head_bytes() == 0 && !request.key_only();
  // A reverse scan runs from start_key, which it excludes, down to end_key.
  Bytes begin = std::max(keys.Row(request.reverse() ? request.end_key() : request.start_key()), region->begin);
  Bytes end = keys.End(request.reverse() ? request.start_key() : request.end_key());
  if (!region->end.empty()) end = std::min(end, region->end);
  Bytes last;
  for (const kvrpcpb::KvPair& pair : response.pairs()) last = AddPair(keys, pair, *read);
  if (static_cast<uint32_t>(response.pairs_size()) >= request.limit() || !read->blocked.empty()) {
    if (last.empty()) return std::nullopt;
    (request.reverse() ? begin : end) = request.reverse() ? last : last + '\0';
  }
  read->ranges.emplace_back(std::move(begin), std::move(end));
  return read;
}

template <class Request>
std::optional<std::pair<Bytes, Bytes>> RangeIfIs(const google::protobuf::Message& message) {
  const auto* request = dynamic_cast<const Request*>(&message);
  if (request == nullptr) return std::nullopt;
  const TxnKeys keys = TxnKeys::Of(request->context());
  return std::pair(keys.Row(request->start_key()), keys.End(request->end_key()));
}

}  // namespace

std::optional<Read> SnapshotReadOf(std::string_view method, const google::protobuf::Message& request,
                                   const google::protobuf::Message& response, const RegionTracer& regions) {
  std::optional<Read> read;
  if (const auto* get = dynamic_cast<const kvrpcpb::GetRequest*>(&request)) {
    read = ReadOf(*get, dynamic_cast<const kvrpcpb::GetResponse&>(response));
  } else if (const auto* batch = dynamic_cast<const kvrpcpb::BatchGetRequest*>(&request)) {
    read = ReadOf(*batch, dynamic_cast<const kvrpcpb::BatchGetResponse&>(response));
  } else if (const auto* scan = dynamic_cast<const kvrpcpb::ScanRequest*>(&request)) {
    read = ReadOf(*scan, dynamic_cast<const kvrpcpb::ScanResponse&>(response),
                  regions.Find(RegionId(scan->context().region_id())));
  }
  if (read) read->method = method;
  return read;
}

std::vector<VersionAudit::Changes> ChangesOf(const google::protobuf::Message& request,
                                             const google::protobuf::Message& response) {
  std::vector<VersionAudit::Changes> all;
  const auto* asked = dynamic_cast<const feedpb::ChangesRequest*>(&request);
  if (asked == nullptr) return all;
  auto question = asked->questions().begin();
  for (const feedpb::Answer& answer : dynamic_cast<const feedpb::ChangesResponse&>(response).answers()) {
    const feedpb::Question& of = *question++;
    if (answer.outcome() > feedpb::Answer::BLOCKED || answer.resolved() <= of.from()) continue;
    const bool has_image = asked->snapshot() || answer.erased_at() != 0;
    VersionAudit::Changes& changes = all.emplace_back();
    changes.range = {of.begin(), answer.end().empty() ? of.end() : answer.end()};
    changes.from = Timestamp(of.from() + (has_image ? 1 : 0));
    changes.to = Timestamp(answer.resolved());
    changes.has_values = !asked->keys_only();
    for (const feedpb::Change& change : answer.changes()) {
      if (has_image && change.start() == 0) continue;
      changes.found[{change.key(), Timestamp(change.commit())}] =
          change.is_delete() ? std::nullopt : std::optional(change.value());
    }
  }
  return all;
}

bool IsSnapshotRead(const google::protobuf::Message& request) {
  const google::protobuf::Descriptor* type = request.GetDescriptor();
  return type == kvrpcpb::GetRequest::descriptor() || type == kvrpcpb::BatchGetRequest::descriptor() ||
         type == kvrpcpb::ScanRequest::descriptor() || type == feedpb::ChangesRequest::descriptor();
}

std::optional<std::pair<Bytes, Bytes>> DeletedRangeOf(const google::protobuf::Message& request) {
  const auto range = RangeIfIs<kvrpcpb::DeleteRangeRequest>(request);
  return range ? range : RangeIfIs<kvrpcpb::UnsafeDestroyRangeRequest>(request);
}

}  // namespace orrery::faults
