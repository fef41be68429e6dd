#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "client/manual_transaction.h"
#include "client/txn/failure.h"
#include "client/txn/lock_resolver.h"
#include "workloads/workload.h"

namespace orrery {

/// The options that select how a ProtocolClient sends a read.
struct ProtocolRead {
  enum class Shape : uint8_t { kGet, kBatchGet, kScan, kReverseScan, kOpenScan, kCount };

  Shape shape = Shape::kBatchGet;
  std::optional<uint64_t> replica = std::nullopt;  ///< Picks the member of each region that is asked first.
  bool stale = false;                              ///< With `replica`: a stale read instead of a replica read.
  bool read_committed = false;
};

/// An optimistic transaction, and how far it has come.
struct ProtocolTransaction {
  Timestamp start;
  std::map<Bytes, kvrpcpb::Mutation> mutations;  ///< The first is the primary.
  Duration lock_ttl{0};
  bool async_commit = false;
  bool one_phase = false;
  /// If set, max_commit_ts lies this many timestamps above min_commit_ts.
  std::optional<uint64_t> commit_window = std::nullopt;

  Timestamp commit = {};    ///< Set once it is committed.
  bool locked = false;      ///< It may have left locks.
  bool may_commit = false;  ///< A request that could commit it was sent, and nothing rules that out.
  TransactionFailure failure = TransactionFailure::kNone;

  const Bytes& primary() const { return mutations.begin()->first; }
  std::vector<Bytes> Keys() const;
};

/// Sends a copy of a request that was sent before. Suspends.
using RequestCopy = std::function<Status(RegionCaller& regions, Deadline deadline)>;

/// Speaks the transactional protocol request by request, in any keyspace and with the options that only other clients
/// use. Serves one operation of a workload. All functions suspend. Errors: kTimeout, what a store refused, and
/// kCorruption for an answer that breaks the protocol.
class ProtocolClient {
 public:
  using Rows = std::map<Bytes, Bytes>;

  /// `client` outlives this. So does `copies`, which may be null; it receives a sample of the requests that write.
  ProtocolClient(WorkloadClient& client, Keyspace keyspace, Deadline deadline, std::vector<RequestCopy>* copies);

  WorkloadClient& client() { return client_; }
  Keyspace keyspace() const { return keyspace_; }
  Deadline deadline() const { return deadline_; }

  Result<Timestamp> Now();
  /// Those of `keys` that exist. Requires: they are sorted; for a scan, no other key lies between them.
  Result<Rows> Read(const std::vector<Bytes>& keys, Timestamp at, const ProtocolRead& how);
  /// Locks all keys, waiting for other holders. Async and one-phase commit may end the transaction here.
  Status Prewrite(ProtocolTransaction& txn);
  /// Requires: it is prewritten and not committed.
  Status CommitPrimary(ProtocolTransaction& txn);
  /// Commits or rolls back all keys. Requires: it is committed, or can no longer be.
  Status Unlock(ProtocolTransaction& txn);

  /// Sends one request to the region of `key`. Key errors stay in the response.
  template <class Response, class Request>
  Result<Response> Send(StoreMethod method, const Bytes& key, const Request& request) {
    return ManualTransaction{.regions = regions_, .keyspace = keyspace_}.Send<Response>(method, key, request,
                                                                                        deadline_);
  }

 private:
  using Route = RegionCaller::Route;
  struct Reading;
  struct Prewriting;

  Status ReadPiece(Reading& reading, const Route& route, std::span<const Bytes> keys);
  template <class Request, class Response>
  Status AskToRead(const Reading& reading, const Route& route, StoreMethod method, Request& request,
                   Response& response);
  Status PrewritePiece(Prewriting& prewriting, const Route& route, std::span<const Bytes> keys);
  template <class Request, class Response>
  Status AskToWrite(const Route& route, StoreMethod method, std::span<const Bytes> keys, Request& request,
                    Response& response);
  /// After locks were in the way. `cleared`: none of their transactions is alive.
  NextTry AwaitLocks(const Result<bool>& cleared);

  WorkloadClient& client_;
  RegionCaller& regions_;
  Keyspace keyspace_;
  Deadline deadline_;
  std::vector<RequestCopy>* copies_;
  LockResolver resolver_;
  TaskGroup behind_;  ///< Last: its fibers use the resolver.
};

}  // namespace orrery
