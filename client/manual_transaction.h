#pragma once

#include <vector>

#include "api/keyspace_context.h"
#include "api/timestamp.h"
#include "client/txn/region_caller.h"

namespace orrery {

/// Sends the steps of a transaction one by one, in any keyspace, and never cleans up: workloads and tests use it to
/// stop halfway. All steps suspend. Errors: kTimeout (the outcome is unknown), kConflict, or the store's refusal.
struct ManualTransaction {
  RegionCaller& regions;  ///< Must outlive the transaction.
  Keyspace keyspace;
  Timestamp start;
  Bytes primary;
  uint64_t ttl_ms = 0;
  Timestamp min_commit = {};
  /// The keys other than the primary. If there are any, prewrites request async commit.
  std::vector<Bytes> secondaries = {};

  /// Prewrites one key, and returns whether the store accepted async commit.
  Result<bool> Prewrite(const Bytes& key, const Bytes& value, Deadline deadline) const;
  /// Takes a pessimistic lock, waiting up to a second for another holder.
  Status Lock(const Bytes& key, Deadline deadline) const;
  Status Commit(const Bytes& key, Timestamp commit, Deadline deadline) const;
  /// Returns the lock and all versions of `key`, whichever transaction wrote them. It resolves no lock.
  Result<kvrpcpb::MvccInfo> Inspect(const Bytes& key, Deadline deadline) const;

  /// Sends any request to the region of `key`. Key errors stay in the response.
  template <class Response, class Request>
  Result<Response> Send(StoreMethod method, const Bytes& key, Request request, Deadline deadline) const {
    SetKeyspace(keyspace, *request.mutable_context());
    Response response;
    const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes>) {
      return regions.Ask(route, method, request, response, deadline);
    };
    ORRERY_RETURN_IF_ERROR(regions.ForEachRegion({key}, ask, deadline, keyspace));
    return response;
  }
};

}  // namespace orrery
