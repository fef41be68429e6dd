#include "client/txn/snapshot.h"

#include <algorithm>
#include <functional>
#include <iterator>

#include "api/keys/keys.h"
#include "client/txn/failure.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr TunableSize kPagePairs("size.client.scan_pairs", 256);

/// The part of the range that lies in the region.
TxnRange Clip(TxnRange range, const Region& region, Keyspace keyspace) {
  const std::optional<Bytes> begin = UserKeyAt(region.begin, keyspace);
  const std::optional<Bytes> end = UserKeyAt(region.end, keyspace);
  if (begin && *begin > range.begin) range.begin = *begin;
  if (end && (!range.end || *end < *range.end)) range.end = *end;
  return range;
}

/// Takes what was read off the range. False: nothing is left.
bool Advance(TxnRange& range, const TxnRange& part, const std::vector<KeyValue>& pairs, bool part_ended) {
  if (range.reverse) {
    if (part_ended && part.begin <= range.begin) return false;
    range.end = part_ended ? part.begin : pairs.back().key;
    return range.begin < *range.end;
  }
  if (part_ended && (!part.end || part.end == range.end)) return false;
  range.begin = part_ended ? *part.end : pairs.back().key + '\0';
  return !range.end || range.begin < *range.end;
}

}  // namespace

Status Snapshot::Note(const kvrpcpb::KeyError& error, Locks& locks) {
  if (error.has_locked()) {
    locks.push_back(error.locked());
    return Status::Ok();
  }
  const KeyFailure failure = FailureOf(error);
  too_old_ |= failure.read_too_old;
  return failure.status;
}

Status Snapshot::UntilClear(FunctionRef<Status(Locks&)> attempt, Deadline deadline) {
  bool is_first = true;
  return regions_.Retry(deadline, [&]() -> NextTry {
    Locks locks;
    ORRERY_RETURN_IF_ERROR(attempt(locks));
    if (locks.empty()) return Status::Ok();
    const Result<bool> clear = resolver_.ClearForRead(locks, at_, known_, deadline);
    const Status locked = StayedLocked(locks.front());
    if (!clear.ok()) return clear.code() == StatusCode::kTimeout ? locked : clear.status();
    return std::exchange(is_first, false) && *clear ? NextTry::Now(locked) : NextTry::Later(locked);
  });
}

Result<std::optional<Bytes>> Snapshot::Get(const Bytes& key, Deadline deadline) {
  std::optional<Bytes> value;
  const auto ask = [&](const RegionCaller::Route& route, Locks& locks) -> Status {
    kvrpcpb::GetRequest request;
    known_.WriteTo(*request.mutable_context());
    request.set_key(key);
    request.set_version(at_.value());
    kvrpcpb::GetResponse response;
    ORRERY_RETURN_IF_ERROR(regions_.Ask(route, StoreMethod::kKvGet, request, response, deadline));
    if (response.has_error()) return Note(response.error(), locks);
    if (!response.not_found()) value = std::move(*response.mutable_value());
    return Status::Ok();
  };
  const auto attempt = [&](Locks& locks) {
    return regions_.ForEachRegion(
        {key}, [&](const RegionCaller::Route& route, std::span<const Bytes>) { return ask(route, locks); }, deadline);
  };
  ORRERY_RETURN_IF_ERROR(UntilClear(attempt, deadline));
  return value;
}

Result<std::map<Bytes, Bytes>> Snapshot::BatchGet(const std::vector<Bytes>& keys, Deadline deadline) {
  return BatchGetHeads(keys, {}, deadline);
}

Result<std::map<Bytes, Bytes>> Snapshot::BatchGetHeads(const std::vector<Bytes>& keys, ValueHeads heads,
                                                       Deadline deadline) {
  std::map<Bytes, Bytes> found;
  std::vector<Bytes> left;
  left.reserve(keys.size());
  for (const Bytes& key : keys) {
    YieldAfterWork(WorkOfBytes(key.size()));
    left.push_back(key);
  }
  const auto attempt = [&](Locks& locks) {
    std::vector<Bytes> locked;
    std::function<Status(const RegionCaller::Route&, std::span<const Bytes>)> ask;
    ask = [&](const RegionCaller::Route& route, std::span<const Bytes> piece) -> Status {
      kvrpcpb::BatchGetRequest request;
      known_.WriteTo(*request.mutable_context());
      for (const Bytes& key : piece) request.add_keys(key);
      request.set_version(at_.value());
      request.set_head_bytes(heads.head_bytes);
      request.set_whole_bytes(static_cast<uint32_t>(heads.whole_bytes * piece.size() / keys.size()));
      kvrpcpb::BatchGetResponse response;
      const Status asked = regions_.Ask(route, StoreMethod::kKvBatchGet, request, response, deadline);
      if (asked.code() == StatusCode::kTooLarge && piece.size() > 1) {
        ORRERY_RETURN_IF_ERROR(ask(route, piece.first(piece.size() / 2)));
        return ask(route, piece.subspan(piece.size() / 2));
      }
      ORRERY_RETURN_IF_ERROR(asked);
      if (response.has_error()) {
        // The request met a lock before it read anything.
        locked.insert(locked.end(), piece.begin(), piece.end());
        return Note(response.error(), locks);
      }
      for (kvrpcpb::KvPair& pair : *response.mutable_pairs()) {
        if (!pair.has_error()) {
          found[std::move(*pair.mutable_key())] = std::move(*pair.mutable_value());
          continue;
        }
        ORRERY_RETURN_IF_ERROR(Note(pair.error(), locks));
        locked.push_back(locks.back().key());
      }
      return Status::Ok();
    };
    const Status asked = regions_.ForEachRegion(std::move(left), ask, deadline);
    left = std::move(locked);
    return asked;
  };
  ORRERY_RETURN_IF_ERROR(UntilClear(attempt, deadline));
  return found;
}

Status Snapshot::ScanPage(const RegionCaller::Route& route, const TxnRange& part, std::vector<KeyValue>& pairs,
                          bool* ended, Deadline deadline) {
  const auto attempt = [&](Locks& locks) -> Status {
    kvrpcpb::ScanRequest request;
    known_.WriteTo(*request.mutable_context());
    request.set_start_key(part.reverse ? part.end.value_or("") : part.begin);
    request.set_end_key(part.reverse ? part.begin : part.end.value_or(""));
    request.set_limit(kPagePairs.Cap(part.limit));
    request.set_version(at_.value());
    request.set_key_only(part.keys_only);
    request.set_reverse(part.reverse);
    request.set_head_bytes(part.head_bytes);
    kvrpcpb::ScanResponse response;
    ORRERY_RETURN_IF_ERROR(regions_.Ask(route, StoreMethod::kKvScan, request, response, deadline));
    if (response.has_error()) return Note(response.error(), locks);
    pairs.clear();
    for (kvrpcpb::KvPair& pair : *response.mutable_pairs()) {
      if (pair.has_error()) ORRERY_RETURN_IF_ERROR(Note(pair.error(), locks));
      pairs.push_back({.key = std::move(*pair.mutable_key()), .value = std::move(*pair.mutable_value())});
    }
    *ended = pairs.size() < request.limit();
    return Status::Ok();
  };
  return UntilClear(attempt, deadline);
}

Result<std::vector<KeyValue>> Snapshot::Scan(TxnRange range, Deadline deadline) {
  ORRERY_ASSERT(range.limit > 0);
  std::vector<KeyValue> all;
  if (range.end && *range.end <= range.begin) return all;
  while (true) {
    const Keyspace keyspace = regions_.keyspace();
    KeyPlace place = PlaceOf(range.begin, keyspace);
    if (range.reverse) {
      place = {.row_key = range.end ? TxnRow(*range.end, keyspace) : TxnRow("", Keyspace{keyspace.id + 1}),
               .before = true};
    }
    TxnRange part;
    std::vector<KeyValue> pairs;
    bool ended = false;
    ORRERY_RETURN_IF_ERROR(regions_.AtPlace(place, deadline, [&](const RegionCaller::Route& route) {
      part = Clip(range, route->region, keyspace);
      pairs.clear();
      return ScanPage(route, part, pairs, &ended, deadline);
    }));
    const bool more = Advance(range, part, pairs, ended);
    range.limit -= std::min<uint32_t>(range.limit, static_cast<uint32_t>(pairs.size()));
    std::move(pairs.begin(), pairs.end(), std::back_inserter(all));
    if (!more || range.limit == 0) return all;
  }
}

}  // namespace orrery
