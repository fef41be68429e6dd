#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/txn/protocol_client.h"

// ProtocolClient's two-phase, async and one-phase commit.

namespace orrery {
namespace {

constexpr size_t kCopiesMax = 1024;

/// A refusal that no copy of the request can get past: the transaction will never commit.
Status Refuse(const kvrpcpb::KeyError& error, ProtocolTransaction& txn) {
  const KeyFailure refusal = FailureOf(error);
  txn.failure = refusal.failure;
  txn.may_commit = false;
  return refusal.status;
}

/// If a split has parted the keys since, every store refuses the copy, and that refusal ends it.
template <class Response, class Request>
RequestCopy CopyOf(Keyspace keyspace, StoreMethod method, std::span<const Bytes> keys, const Request& request) {
  const auto [first, last] = std::ranges::minmax(keys);
  return [place = PlaceOf(first, keyspace), last_row = TxnRow(last, keyspace), method, request](RegionCaller& regions,
                                                                                                Deadline deadline) {
    Request copy = request;
    return regions.AtPlace(place, deadline, [&](const RegionCaller::Route& route) {
      Response response;
      const Status status = regions.Ask(route, method, copy, response, deadline);
      return status.code() == StatusCode::kEpochNotMatch && !route->region.Contains(last_row) ? Status::Ok() : status;
    });
  };
}

/// For a commit that succeeded. A store that has forgotten it must say so, not that it failed.
RequestCopy RepeatedCommit(Keyspace keyspace, const kvrpcpb::CommitRequest& request) {
  return [keyspace, request](RegionCaller& regions, Deadline deadline) -> Status {
    const ManualTransaction sender{.regions = regions, .keyspace = keyspace};
    ORRERY_ASSIGN_OR_RETURN(const auto response, sender.Send<kvrpcpb::CommitResponse>(
                                                     StoreMethod::kKvCommit, request.keys(0), request, deadline));
    if (!response.has_error()) return Status::Ok();
    return Status(StatusCode::kCorruption, "the repeated commit of transaction " +
                                               std::to_string(request.start_version()) +
                                               " was refused: " + response.error().ShortDebugString());
  };
}

}  // namespace

std::vector<Bytes> ProtocolTransaction::Keys() const {
  std::vector<Bytes> keys;
  for (const auto& [key, mutation] : mutations) keys.push_back(key);
  return keys;
}

struct ProtocolClient::Prewriting {
  ProtocolTransaction& txn;
  uint64_t min_commit = 0;
  uint64_t max_commit = 0;  ///< 0: none.
  uint64_t greatest = 0;    ///< Of the timestamps that stores chose.
  bool two_phase = false;   ///< Some store chose none.
  Status refusal = {};

  kvrpcpb::PrewriteRequest RequestFor(std::span<const Bytes> keys) const {
    kvrpcpb::PrewriteRequest request;
    for (const Bytes& key : keys) *request.add_mutations() = txn.mutations.at(key);
    request.set_primary_lock(txn.primary());
    request.set_start_version(txn.start.value());
    request.set_lock_ttl(static_cast<uint64_t>(txn.lock_ttl / milliseconds(1)));
    request.set_min_commit_ts(min_commit);
    request.set_max_commit_ts(max_commit);
    request.set_assertion_level(kvrpcpb::Strict);
    request.set_use_async_commit(txn.async_commit);
    request.set_try_one_pc(txn.one_phase && keys.size() == txn.mutations.size());
    for (const auto& [key, mutation] : txn.mutations) {
      if (txn.async_commit && key != txn.primary()) request.add_secondaries(key);
    }
    return request;
  }

  Status Take(const kvrpcpb::PrewriteResponse& response) {
    const uint64_t chosen = std::max(response.min_commit_ts(), response.one_pc_commit_ts());
    if (chosen != 0 && (chosen < min_commit || (max_commit != 0 && chosen > max_commit))) {
      return Status(StatusCode::kCorruption, "a store chose commit timestamp " + std::to_string(chosen) +
                                                 " despite min_commit_ts " + std::to_string(min_commit) +
                                                 " and max_commit_ts " + std::to_string(max_commit));
    }
    greatest = std::max(greatest, chosen);
    two_phase |= chosen == 0;
    if (response.one_pc_commit_ts() != 0) txn.locked = false;
    return Status::Ok();
  }
};

template <class Request, class Response>
Status ProtocolClient::AskToWrite(const Route& route, StoreMethod method, std::span<const Bytes> keys, Request& request,
                                  Response& response) {
  SetKeyspace(keyspace_, *request.mutable_context());
  if (copies_ != nullptr && copies_->size() < kCopiesMax) {
    copies_->push_back(CopyOf<Response>(keyspace_, method, keys, request));
  }
  return regions_.Ask(route, method, request, response, deadline_);
}

Status ProtocolClient::PrewritePiece(Prewriting& prewriting, const Route& route, std::span<const Bytes> keys) {
  return regions_.Retry(deadline_, [&]() -> NextTry {
    ORRERY_RETURN_IF_ERROR(prewriting.refusal);
    kvrpcpb::PrewriteRequest request = prewriting.RequestFor(keys);
    kvrpcpb::PrewriteResponse response;
    ORRERY_RETURN_IF_ERROR(AskToWrite(route, StoreMethod::kKvPrewrite, keys, request, response));
    if (response.errors().empty()) return prewriting.Take(response);
    if (!response.errors(0).has_locked()) {
      if (prewriting.refusal.ok()) prewriting.refusal = Refuse(response.errors(0), prewriting.txn);
      return prewriting.refusal;
    }
    std::vector<kvrpcpb::LockInfo> locks;
    for (const kvrpcpb::KeyError& error : response.errors()) locks.push_back(error.locked());
    return AwaitLocks(resolver_.ClearForWrite(locks, deadline_));
  });
}

Status ProtocolClient::Prewrite(ProtocolTransaction& txn) {
  Prewriting prewriting{.txn = txn, .min_commit = txn.start.value() + 1};
  if (txn.async_commit || txn.one_phase) {
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, Now());
    prewriting.min_commit = now.value() + 1;
    if (txn.commit_window) prewriting.max_commit = prewriting.min_commit + *txn.commit_window;
    txn.may_commit = true;
  }
  txn.locked = true;
  const auto ask = [&](const Route& route, std::span<const Bytes> keys) {
    return PrewritePiece(prewriting, route, keys);
  };
  const Status asked = regions_.ForEachRegion(txn.Keys(), ask, deadline_, keyspace_);
  ORRERY_RETURN_IF_ERROR(prewriting.refusal);
  ORRERY_RETURN_IF_ERROR(asked);
  if (!prewriting.two_phase) txn.commit = Timestamp(prewriting.greatest);
  if (prewriting.two_phase && prewriting.max_commit != 0 && txn.async_commit) {
    ORRERY_PROBE(client_.runtime.probes, "workload.protocol.max_commit_fallback");
  }
  return Status::Ok();
}

Status ProtocolClient::CommitPrimary(ProtocolTransaction& txn) {
  ORRERY_ASSERT(txn.commit == Timestamp());
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const Timestamp commit, Now());
    kvrpcpb::CommitRequest request;
    request.add_keys(txn.primary());
    request.set_start_version(txn.start.value());
    request.set_commit_version(commit.value());
    kvrpcpb::CommitResponse response;
    const auto ask = [&](const Route& route, std::span<const Bytes> primary) {
      return AskToWrite(route, StoreMethod::kKvCommit, primary, request, response);
    };
    txn.may_commit = true;
    ORRERY_RETURN_IF_ERROR(regions_.ForEachRegion({txn.primary()}, ask, deadline_, keyspace_));
    if (response.error().has_commit_ts_expired()) continue;  // A reader has pushed it.
    if (response.has_error()) return Refuse(response.error(), txn);
    txn.commit = Timestamp(response.commit_version());
    if (copies_ != nullptr && copies_->size() < kCopiesMax) copies_->push_back(RepeatedCommit(keyspace_, request));
    return Status::Ok();
  }
}

Status ProtocolClient::Unlock(ProtocolTransaction& txn) {
  ORRERY_ASSERT(txn.commit != Timestamp() || !txn.may_commit);
  if (!txn.locked) return Status::Ok();
  const auto ask = [&](const Route& route, std::span<const Bytes> keys) -> Status {
    kvrpcpb::ResolveLockRequest request;
    request.set_start_version(txn.start.value());
    request.set_commit_version(txn.commit.value());
    for (const Bytes& key : keys) request.add_keys(key);
    kvrpcpb::ResolveLockResponse response;
    ORRERY_RETURN_IF_ERROR(AskToWrite(route, StoreMethod::kKvResolveLock, keys, request, response));
    if (!response.has_error()) return Status::Ok();
    return Status(StatusCode::kCorruption, "transaction " + ToString(txn.start) +
                                               " cannot remove its locks: " + response.error().ShortDebugString());
  };
  ORRERY_RETURN_IF_ERROR(regions_.ForEachRegion(txn.Keys(), ask, deadline_, keyspace_));
  txn.locked = false;
  return Status::Ok();
}

}  // namespace orrery
