#pragma once

#include <functional>
#include <span>

#include "api/proto/coprocessor.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "api/service.h"
#include "api/traffic/space_saving.h"
#include "raft/region/store.h"
#include "runtime/fiber/task_group.h"
#include "server/store/raw/read_budget.h"
#include "server/store/request_controls.h"
#include "server/store/txn/messages.h"
#include "server/store/txn/txn_methods.h"
#include "txn/commands.h"
#include "txn/coprocessor/executor.h"
#include "txn/given_timestamps.h"
#include "txn/mvcc/read_view.h"

namespace orrery {

class AccessControl;
class Rights;
class RpcClient;
class RpcServer;
class Traffic;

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
    size_t requests_max;                       ///< In work at a time; beyond, busy.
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
  ReadBudget& read_budget() { return read_budget_; }

  /// One function for each row of txn_methods.h, such as KvGet. api/service.h says how they suspend and report errors.
#define ORRERY_DECLARE_METHOD(name, number, handler, Request, Response, ...) \
  void name(const CallContext& call, const Request& request, Reply<Response> reply);
  ORRERY_TXN_METHODS(ORRERY_DECLARE_METHOD, ORRERY_DECLARE_METHOD)
#undef ORRERY_DECLARE_METHOD

 private:
  /// One request at work.
  struct Call {
    const kvrpcpb::Context& context;
    Deadline deadline;
    TxnKeys keys;
    Bytes row_key;                                   ///< What the request is about, for errors of routing.
    std::shared_ptr<const Rights> limits = nullptr;  ///< Null: the caller may do everything.

    bool MayWrite(ByteView row) const;
    RegionId region() const { return RegionId(context.region_id()); }
  };
  /// `Argument` is the request: const, unless the handler takes parts out of the fiber's copy.
  template <class Argument, class Response>
  using Handler = Status (TxnService::*)(Call&, Argument&, Response&);
  /// A handler that needs no fiber, or starts one itself.
  template <class Request, class Response>
  using DirectHandler = void (TxnService::*)(const CallContext&, const Request&, Reply<Response>);

  template <class Request, class Response>
  void Serve(const char* /*name*/, DirectHandler<Request, Response> handler, const CallContext& call,
             const Request& request, Reply<Response> reply) {
    (this->*handler)(call, request, std::move(reply));
  }
  template <class Argument, class Request, class Response>
  void Serve(const char* name, Handler<Argument, Response> handler, const CallContext& call, const Request& request,
             Reply<Response> reply);
  template <class Response>
  void Refuse(const Call& call, Status status, Response& response);

  /// Answers with TryGet if it can, and otherwise with Get in a fiber.
  void GetSoon(const CallContext& call, const kvrpcpb::GetRequest& request, Reply<kvrpcpb::GetResponse> reply);
  void TellSafeTimestamp(const CallContext& call, const kvrpcpb::StoreSafeTSRequest& request,
                         Reply<kvrpcpb::StoreSafeTSResponse> reply);
  /// Answers the usual get without a fiber. False: it has answered nothing. Never suspends.
  bool TryGet(const kvrpcpb::GetRequest& request, kvrpcpb::GetResponse& response);

  // Each fills in the response, or says why it could not; then the response is cleared. All suspend.
  Status Get(Call& call, const kvrpcpb::GetRequest& request, kvrpcpb::GetResponse& response);
  Status BatchGet(Call& call, const kvrpcpb::BatchGetRequest& request, kvrpcpb::BatchGetResponse& response);
  Status Scan(Call& call, const kvrpcpb::ScanRequest& request, kvrpcpb::ScanResponse& response);
  Status Prewrite(Call& call, kvrpcpb::PrewriteRequest& request, kvrpcpb::PrewriteResponse& response);
  Status Commit(Call& call, const kvrpcpb::CommitRequest& request, kvrpcpb::CommitResponse& response);
  Status PessimisticLock(Call& call, const kvrpcpb::PessimisticLockRequest& request,
                         kvrpcpb::PessimisticLockResponse& response);
  Status PessimisticRollback(Call& call, const kvrpcpb::PessimisticRollbackRequest& request,
                             kvrpcpb::PessimisticRollbackResponse& response);
  Status TxnHeartBeat(Call& call, const kvrpcpb::TxnHeartBeatRequest& request, kvrpcpb::TxnHeartBeatResponse& response);
  Status Cleanup(Call& call, const kvrpcpb::CleanupRequest& request, kvrpcpb::CleanupResponse& response);
  Status BatchRollback(Call& call, const kvrpcpb::BatchRollbackRequest& request,
                       kvrpcpb::BatchRollbackResponse& response);
  Status CheckTxnStatus(Call& call, const kvrpcpb::CheckTxnStatusRequest& request,
                        kvrpcpb::CheckTxnStatusResponse& response);
  Status CheckSecondaryLocks(Call& call, const kvrpcpb::CheckSecondaryLocksRequest& request,
                             kvrpcpb::CheckSecondaryLocksResponse& response);
  Status ScanLock(Call& call, const kvrpcpb::ScanLockRequest& request, kvrpcpb::ScanLockResponse& response);
  Status ResolveLock(Call& call, const kvrpcpb::ResolveLockRequest& request, kvrpcpb::ResolveLockResponse& response);
  Status DeleteRange(Call& call, const kvrpcpb::DeleteRangeRequest& request, kvrpcpb::DeleteRangeResponse& response);
  Status DestroyRange(Call& call, const kvrpcpb::UnsafeDestroyRangeRequest& request,
                      kvrpcpb::UnsafeDestroyRangeResponse& response);
  Status VersionsOfKey(Call& call, const kvrpcpb::MvccGetByKeyRequest& request,
                       kvrpcpb::MvccGetByKeyResponse& response);
  Status VersionsOfStart(Call& call, const kvrpcpb::MvccGetByStartTsRequest& request,
                         kvrpcpb::MvccGetByStartTsResponse& response);
  Status IndexToRead(Call& call, const kvrpcpb::ReadIndexRequest& request, kvrpcpb::ReadIndexResponse& response);
  Status LockWaitInfo(Call& call, const kvrpcpb::GetLockWaitInfoRequest& request,
                      kvrpcpb::GetLockWaitInfoResponse& response);

  Status Compute(Call& call, const coprocessor::Request& request, coprocessor::Response& response);
  Status ComputeDag(const tipb::DAGRequest& request, const cop::OpenPairs& open, uint64_t rows_max,
                    coprocessor::Response& response);
  Status ComputeAnalysis(const tipb::AnalyzeReq& request, const cop::OpenPairs& open, coprocessor::Response& response);
  /// Whether the request may use these rows now: Traffic::Admit, but from replicas that will not serve it.
  Status Admit(Call& call, Access access, std::span<const ByteView> row_keys);
  /// Whether there is disk space and memory for a prewrite. Errors of SpaceWatch::CheckWrite and Admission::Admit.
  Result<Admission::Ticket> AdmitBytes(const Call& call, const std::vector<txn::KeyMutation>& mutations);

  /// The rows that a read is about.
  struct Range {
    Bytes begin;
    Bytes end;
  };
  class RegionPairs;
  static Result<std::vector<Range>> RangesOf(Call& call, const coprocessor::Request& request);
  Result<txn::ReadView> ViewOf(const Call& call, uint64_t version);
  Result<RegionSnapshot> Read(const Call& call, Timestamp at, const std::vector<Bytes>& row_keys);
  Result<RegionSnapshot> Read(const Call& call, Timestamp at, const Range& range);
  Result<RegionSnapshot> Read(const Call& call, Timestamp at, const std::vector<Range>& ranges);
  /// As Read, whatever fences the state has.
  Result<RegionSnapshot> AwaitState(const Call& call, Timestamp at, const std::vector<Range>& ranges);
  Status AwaitCommits(const Call& call, Timestamp at, const std::vector<Range>& ranges);
  Status CatchUp(const Call& call, Timestamp at, const std::vector<Range>& ranges);
  struct PresentState {
    RegionSnapshot snapshot;
    Timestamp safe;  ///< Of the region, as of the snapshot or later.
  };
  Result<RegionSnapshot> TakePresent(const Call& call, Timestamp at);
  Result<RegionSnapshot> Accept(const Call& call, Timestamp at, PresentState state) const;
  /// kInvalidArgument: what was there at `at` may be gone. kNewest, and zero: whatever is there.
  Result<RegionSnapshot> TakeSnapshot(const Call& call, Timestamp at);
  /// The keys of a command, which must be sent to their region's leader.
  Result<std::vector<Bytes>> Rows(Call& call, const google::protobuf::RepeatedPtrField<std::string>& keys);
  /// kInvalidArgument for what the placement driver has not given out, as GivenTimestamps::Check.
  Status CheckGiven(const Call& call, uint64_t timestamp, const char* what);
  Status ResolveRegion(Call& call, const txn::Fates& fates, std::optional<txn::Refusal>& refusal);
  Result<bool> RemoveSomeRows(RegionId region, const Range& range, Deadline deadline);
  Result<bool> DestroyHere(const Region& region, const Range& range, Deadline deadline);
  Status CheckBelowMaximum(const Call& call, uint64_t timestamp, const char* what);
  /// Of a transaction that wants to change something.
  Status CheckStart(const Call& call, uint64_t start);
  Status CheckCommit(const Call& call, uint64_t start, uint64_t commit);

  // foreign_locks.cc. All but the first suspend.
  std::shared_ptr<const Rights> LimitsOf(const CallContext& call) const;
  /// As Commands::Resolve, but `fates` count only for the rows that the caller may write.
  Result<std::optional<txn::Refusal>> ResolveRows(const Call& call, const txn::Fates& fates,
                                                  const std::vector<Bytes>& rows);
  /// Resolves the lock at `row` by its true outcome, if it belongs to one of `transactions`. Requires: call.limits.
  Status SettleForeignLock(const Call& call, const txn::Fates& transactions, const Bytes& row);
  /// As Commands::CheckStatus, at call.row_key.
  Result<txn::Decided<txn::TransactionStatus>> CheckStatusAs(const Call& call, txn::StatusTerms terms);
  Status CleanUpForeignLock(const Call& call, Timestamp start, kvrpcpb::CleanupResponse& response);

  Runtime& runtime_;
  const AccessControl* access_;
  SettleLock settle_lock_;
  std::function<bool()> serves_feeds_;
  Store& store_;
  const KnownTime& time_;
  Traffic& traffic_;
  RequestControls controls_;
  RpcClient* rpc_;
  txn::Leaders& leaders_;
  txn::LockTable& lock_table_;
  txn::Deadlocks deadlocks_;
  txn::Commands commands_;
  txn::GivenTimestamps given_;
  ReadBudget read_budget_;
  uint64_t served_ = 0;  ///< Names fibers.
  TaskGroup requests_;
};

}  // namespace orrery
