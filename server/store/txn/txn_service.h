#pragma once

#include <functional>
#include <tuple>

#include "runtime/fiber/task_group.h"
#include "runtime/rpc/method_reserve.h"
#include "server/store/txn/inspection.h"
#include "server/store/txn/ranges.h"
#include "server/store/txn/reads.h"
#include "server/store/txn/txn_methods.h"
#include "txn/commands.h"

namespace orrery {

class AccessControl;
class RpcServer;

/// The transactional methods of tikvpb.Tikv (api/service.h), each in a fiber of its own. Owned by the node; what it is
/// given outlives it.
///
/// Every request may be repeated at any time, so an answer that got lost is no unknown outcome here: the region error
/// then says stale_command, and clients ask again.
class TxnService {
 public:
  /// As LockSettler::Settle.
  using SettleLock = std::function<Status(const kvrpcpb::LockInfo& lock, Keyspace keyspace, Deadline deadline)>;

  struct Parts {
    Runtime& runtime;
    Store& store;
    txn::Leaders& leaders;
    const KnownTime& time;
    Traffic& traffic;
    RpcClient* rpc;  ///< To ask the leaders of this store's followers; null: only leaders answer reads.
    txn::Leaders::GetTimestamp get_timestamp;  ///< Empty: there is no placement driver.
    txn::Deadlocks::Cluster waits;             ///< May be empty.
    size_t requests_max;                       ///< In work at a time; beyond it and a MethodReserve, busy.
    size_t read_bytes_max;                     ///< Of gets and scans in progress.
    RequestControls controls;
    const AccessControl* access = nullptr;  ///< Null, and the next empty, where access control is off.
    SettleLock settle_lock = {};
    std::function<bool()> serves_feeds = {};  ///< Whether range deletions must leave marks. Empty: never.
  };

  explicit TxnService(const Parts& parts);

  /// Offers all methods over Orrery's own RPC.
  void RegisterAt(RpcServer& server);

  /// The state from which a scan of `range` at `at` would be answered, for a backup. The fence of `job` does not count.
  /// Errors as region errors, and kInvalidArgument for a timestamp that is too old or was not given out. Suspends.
  Result<RegionSnapshot> ReadRange(const kvrpcpb::Context& context, Timestamp at, const KeySpan& range, uint64_t job,
                                   Deadline deadline);

  /// A one-phase commit for a transaction of this process, admitted like a request. Errors of Commands::Prewrite and of
  /// admission; kConflict: it was refused for a newer version; kUnavailable: for something else, such as a lock.
  /// Suspends until the commit is visible to every new transaction.
  Status CommitLocally(RegionId region, const txn::PrewriteTerms& terms, std::vector<txn::KeyMutation> mutations,
                       bool frees_space, Deadline deadline);
  /// Shared by all transactional reads of the store.
  ReadBudget& read_budget() { return reads_.budget(); }

  /// One function for each row of txn_methods.h, such as KvGet. api/service.h says how they suspend and report errors.
#define ORRERY_DECLARE_METHOD(name, number, handler, Request, Response, ...) \
  void name(const CallContext& call, const Request& request, Reply<Response> reply);
  ORRERY_TXN_METHODS(ORRERY_DECLARE_METHOD, ORRERY_DECLARE_METHOD)
#undef ORRERY_DECLARE_METHOD

 private:
  /// `Argument` is the request: const, unless the handler takes parts out of the fiber's copy.
  template <class Part, class Argument, class Response>
  using Handler = Status (Part::*)(TxnCall&, Argument&, Response&);
  /// A handler that needs no fiber, or starts one itself.
  template <class Part, class Request, class Response>
  using DirectHandler = void (Part::*)(const CallContext&, const Request&, Reply<Response>);

  /// The object whose handlers are those of `Part`.
  template <class Part>
  Part& part() {
    return std::get<Part&>(std::tie(*this, reads_, inspection_, deletion_));
  }
  template <class Part, class Request, class Response>
  void Serve(const char* /*name*/, DirectHandler<Part, Request, Response> handler, const CallContext& call,
             const Request& request, Reply<Response> reply) {
    (part<Part>().*handler)(call, request, std::move(reply));
  }
  template <class Part, class Argument, class Request, class Response>
  void Serve(const char* name, Handler<Part, Argument, Response> handler, const CallContext& call,
             const Request& request, Reply<Response> reply);
  template <class Response>
  void Refuse(const TxnCall& call, Status status, Response& response);

  /// Answers with TryGet if it can, and otherwise with Get in a fiber.
  void GetSoon(const CallContext& call, const kvrpcpb::GetRequest& request, Reply<kvrpcpb::GetResponse> reply);

  // Each fills in the response, or says why it could not; then the response is cleared. All suspend.
  Status Prewrite(TxnCall& call, kvrpcpb::PrewriteRequest& request, kvrpcpb::PrewriteResponse& response);
  Status Commit(TxnCall& call, const kvrpcpb::CommitRequest& request, kvrpcpb::CommitResponse& response);
  Status PessimisticLock(TxnCall& call, const kvrpcpb::PessimisticLockRequest& request,
                         kvrpcpb::PessimisticLockResponse& response);
  Status PessimisticRollback(TxnCall& call, const kvrpcpb::PessimisticRollbackRequest& request,
                             kvrpcpb::PessimisticRollbackResponse& response);
  Status TxnHeartBeat(TxnCall& call, const kvrpcpb::TxnHeartBeatRequest& request,
                      kvrpcpb::TxnHeartBeatResponse& response);
  Status Cleanup(TxnCall& call, const kvrpcpb::CleanupRequest& request, kvrpcpb::CleanupResponse& response);
  Status BatchRollback(TxnCall& call, const kvrpcpb::BatchRollbackRequest& request,
                       kvrpcpb::BatchRollbackResponse& response);
  Status CheckTxnStatus(TxnCall& call, const kvrpcpb::CheckTxnStatusRequest& request,
                        kvrpcpb::CheckTxnStatusResponse& response);
  Status CheckSecondaryLocks(TxnCall& call, const kvrpcpb::CheckSecondaryLocksRequest& request,
                             kvrpcpb::CheckSecondaryLocksResponse& response);
  Status ResolveLock(TxnCall& call, const kvrpcpb::ResolveLockRequest& request, kvrpcpb::ResolveLockResponse& response);

  /// Whether there is disk space and memory for a prewrite. Errors of SpaceWatch::CheckWrite and Admission::Admit.
  Result<Admission::Ticket> AdmitBytes(const TxnCall& call, const std::vector<txn::KeyMutation>& mutations);
  /// kInvalidArgument for what the placement driver has not given out, as GivenTimestamps::Check.
  Status CheckGiven(const TxnCall& call, uint64_t timestamp, const char* what);
  Status ResolveRegion(TxnCall& call, const txn::Fates& fates, std::optional<txn::Refusal>& refusal);
  Status CheckBelowMaximum(const TxnCall& call, uint64_t timestamp, const char* what);
  /// Of a transaction that wants to change something.
  Status CheckStart(const TxnCall& call, uint64_t start);
  Status CheckCommit(const TxnCall& call, uint64_t start, uint64_t commit);

  // foreign_locks.cc. All but the first suspend.
  std::shared_ptr<const Rights> LimitsOf(const CallContext& call) const;
  /// As Commands::Resolve, but `fates` count only for the rows that the caller may write.
  Result<std::optional<txn::Refusal>> ResolveRows(const TxnCall& call, const txn::Fates& fates,
                                                  const std::vector<Bytes>& rows);
  /// Resolves the lock at `row` by its true outcome, if it belongs to one of `transactions`. Requires: call.limits.
  Status SettleForeignLock(const TxnCall& call, const txn::Fates& transactions, const Bytes& row);
  /// As Commands::CheckStatus, at call.row_key.
  Result<txn::Decided<txn::TransactionStatus>> CheckStatusAs(const TxnCall& call, txn::StatusTerms terms);
  Status CleanUpForeignLock(const TxnCall& call, Timestamp start, kvrpcpb::CleanupResponse& response);

  Runtime& runtime_;
  const AccessControl* access_;
  SettleLock settle_lock_;
  Store& store_;
  Traffic& traffic_;
  RequestControls controls_;
  txn::Leaders& leaders_;
  txn::Deadlocks deadlocks_;
  txn::Commands commands_;
  txn::GivenTimestamps given_;
  TxnReads reads_;
  TxnInspection inspection_;
  RangeDeletion deletion_;
  uint64_t served_ = 0;  ///< Names fibers.
  size_t requests_max_;
  MethodReserve reserve_;
  TaskGroup requests_;
};

}  // namespace orrery
