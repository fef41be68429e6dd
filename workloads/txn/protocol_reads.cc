#include <algorithm>
#include <memory>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/txn/protocol_client.h"

// ProtocolClient's reads.

namespace orrery {
namespace {

/// Then the leader is asked instead.
constexpr Duration kReplicaPatience = milliseconds(500);

}  // namespace

/// One attempt at a read.
struct ProtocolClient::Reading {
  const std::vector<Bytes>& keys;
  Timestamp at;
  const ProtocolRead& how;
  const KnownLocks& known;
  Rows rows = {};
  std::vector<kvrpcpb::LockInfo> locks = {};

  Status TakeError(const kvrpcpb::KeyError& error) {
    if (!error.has_locked()) return FailureOf(error).status;
    if (how.read_committed) return Status(StatusCode::kCorruption, "a read at the level RC was blocked by a lock");
    locks.push_back(error.locked());
    return Status::Ok();
  }

  template <class Response>
  Status TakePairs(const Response& response) {
    if (response.has_error()) return TakeError(response.error());
    const Bytes* previous = nullptr;
    for (const kvrpcpb::KvPair& pair : response.pairs()) {
      const Bytes& key = pair.key();
      if (how.shape == ProtocolRead::Shape::kOpenScan && key > keys.back()) break;
      const bool reverse = how.shape == ProtocolRead::Shape::kReverseScan;
      const bool in_order = previous == nullptr || how.shape == ProtocolRead::Shape::kBatchGet ||
                            (reverse ? key < *previous : key > *previous);
      if (!in_order || !std::binary_search(keys.begin(), keys.end(), key)) {
        return Status(StatusCode::kCorruption, "a read returned the stray or misplaced key " + Printable(key));
      }
      previous = &key;
      if (pair.has_error()) ORRERY_RETURN_IF_ERROR(TakeError(pair.error()));
      rows[key] = pair.value();
    }
    return Status::Ok();
  }
};

template <class Request, class Response>
Status ProtocolClient::AskToRead(const Reading& reading, const Route& route, StoreMethod method, Request& request,
                                 Response& response) {
  request.set_version(reading.at.value());
  kvrpcpb::Context& context = *request.mutable_context();
  SetKeyspace(keyspace_, context);
  reading.known.WriteTo(context);
  if (reading.how.read_committed) context.set_isolation_level(kvrpcpb::RC);
  if (reading.how.replica) {
    context.set_stale_read(reading.how.stale);
    context.set_replica_read(!reading.how.stale);
    const StoreId store = route->region.members[*reading.how.replica % route->region.members.size()].life.store;
    const Route replica = std::make_shared<RegionCache::Route>(
        RegionCache::Route{.region = route->region, .router = Router({store}, client_.runtime.addresses)});
    const Deadline soon = deadline_.Earlier(Deadline::After(client_.runtime.clock.Now(), kReplicaPatience));
    if (regions_.Ask(replica, method, request, response, soon).ok()) return Status::Ok();
    ORRERY_PROBE(client_.runtime.probes, "workload.protocol.replica_unavailable");
  }
  return regions_.Ask(route, method, request, response, deadline_);
}

Status ProtocolClient::ReadPiece(Reading& reading, const Route& route, std::span<const Bytes> keys) {
  using Shape = ProtocolRead::Shape;
  if (reading.how.shape == Shape::kGet) {
    for (const Bytes& key : keys) {
      kvrpcpb::GetRequest request;
      request.set_key(key);
      kvrpcpb::GetResponse response;
      ORRERY_RETURN_IF_ERROR(AskToRead(reading, route, StoreMethod::kKvGet, request, response));
      if (response.has_error()) return reading.TakeError(response.error());
      if (!response.not_found()) reading.rows[key] = response.value();
    }
    return Status::Ok();
  }
  if (reading.how.shape == Shape::kBatchGet) {
    kvrpcpb::BatchGetRequest request;
    for (const Bytes& key : keys) request.add_keys(key);
    kvrpcpb::BatchGetResponse response;
    ORRERY_RETURN_IF_ERROR(AskToRead(reading, route, StoreMethod::kKvBatchGet, request, response));
    return reading.TakePairs(response);
  }
  const auto [first, last] = std::minmax_element(keys.begin(), keys.end());
  const Bytes end = reading.how.shape == Shape::kOpenScan ? Bytes() : *last + '\0';
  kvrpcpb::ScanRequest request;
  request.set_reverse(reading.how.shape == Shape::kReverseScan);
  request.set_start_key(request.reverse() ? end : *first);
  request.set_end_key(request.reverse() ? *first : end);
  request.set_limit(static_cast<uint32_t>(reading.keys.size() + 1));
  kvrpcpb::ScanResponse response;
  ORRERY_RETURN_IF_ERROR(AskToRead(reading, route, StoreMethod::kKvScan, request, response));
  return reading.TakePairs(response);
}

Result<ProtocolClient::Rows> ProtocolClient::Read(const std::vector<Bytes>& keys, Timestamp at,
                                                  const ProtocolRead& how) {
  ORRERY_ASSERT(std::is_sorted(keys.begin(), keys.end()));
  KnownLocks known;
  Rows rows;
  const auto attempt = [&]() -> NextTry {
    Reading reading{.keys = keys, .at = at, .how = how, .known = known};
    const auto ask = [&](const Route& route, std::span<const Bytes> piece) { return ReadPiece(reading, route, piece); };
    ORRERY_RETURN_IF_ERROR(regions_.ForEachRegion(keys, ask, deadline_, keyspace_));
    if (!reading.locks.empty()) return AwaitLocks(resolver_.ClearForRead(reading.locks, at, known, deadline_));
    rows = std::move(reading.rows);
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(regions_.Retry(deadline_, attempt));
  return rows;
}

}  // namespace orrery
