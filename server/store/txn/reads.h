#pragma once

#include "api/proto/coprocessor.pb.h"
#include "server/store/raw/read_budget.h"
#include "server/store/txn/txn_call.h"
#include "txn/coprocessor/executor.h"
#include "txn/given_timestamps.h"
#include "txn/mvcc/read_view.h"

namespace orrery {

class RpcClient;

/// Serves a store's transactional reads, and takes the region snapshots from which they are answered. Owned by
/// TxnService; the constructor's arguments must outlive it. All functions suspend, unless they say otherwise.
class TxnReads {
 public:
  /// `given` rejects timestamps that PD has not issued. With `rpc`, which may be null, followers answer reads too.
  /// `read_bytes_max` limits the total size of the reads in progress.
  TxnReads(Runtime& runtime, Store& store, txn::Leaders& leaders, txn::GivenTimestamps& given, Traffic& traffic,
           RpcClient* rpc, size_t read_bytes_max);

  /// The fast path of Get, which never suspends. Returns false, leaving `response` untouched, if Get must be called.
  bool TryGet(const kvrpcpb::GetRequest& request, kvrpcpb::GetResponse& response);
  Status Get(TxnCall& call, const kvrpcpb::GetRequest& request, kvrpcpb::GetResponse& response);
  Status BatchGet(TxnCall& call, const kvrpcpb::BatchGetRequest& request, kvrpcpb::BatchGetResponse& response);
  Status Scan(TxnCall& call, const kvrpcpb::ScanRequest& request, kvrpcpb::ScanResponse& response);
  Status Compute(TxnCall& call, const coprocessor::Request& request, coprocessor::Response& response);
  Status IndexToRead(TxnCall& call, const kvrpcpb::ReadIndexRequest& request, kvrpcpb::ReadIndexResponse& response);

  /// Returns a snapshot that holds all commits to the given rows up to `at`. Fails if a fence closes any of them.
  Result<RegionSnapshot> Read(const TxnCall& call, Timestamp at, const std::vector<Bytes>& row_keys);
  Result<RegionSnapshot> Read(const TxnCall& call, Timestamp at, const KeySpan& range);
  /// Returns a snapshot that holds all commits to `ranges` up to `at`, without checking fences.
  Result<RegionSnapshot> AwaitState(const TxnCall& call, Timestamp at, const std::vector<KeySpan>& ranges);
  Status AwaitCommits(const TxnCall& call, Timestamp at, const std::vector<KeySpan>& ranges);
  /// Returns a linearizable snapshot of the region. Fails with kInvalidArgument if `at` is below the GC safe point;
  /// txn::kNewest and zero always pass that check.
  Result<RegionSnapshot> TakeSnapshot(const TxnCall& call, Timestamp at);

  ReadBudget& budget() { return read_budget_; }

 private:
  class RegionPairs;
  /// A region's snapshot, with the safe point that limits how old a read of it may be.
  struct PresentState {
    RegionSnapshot snapshot;
    Timestamp safe;  ///< The region's GC safe point, as of the snapshot or later.
  };

  Result<txn::ReadView> ViewOf(const TxnCall& call, uint64_t version);
  Result<RegionSnapshot> Read(const TxnCall& call, Timestamp at, const std::vector<KeySpan>& ranges);
  Status CatchUp(const TxnCall& call, Timestamp at, const std::vector<KeySpan>& ranges);
  Result<RegionSnapshot> TakePresent(const TxnCall& call, Timestamp at);
  Result<RegionSnapshot> Accept(const TxnCall& call, Timestamp at, PresentState state) const;
  static Result<std::vector<KeySpan>> RangesOf(TxnCall& call, const coprocessor::Request& request);
  Status ComputeDag(const tipb::DAGRequest& request, const cop::OpenPairs& open, uint64_t rows_max,
                    coprocessor::Response& response);
  Status ComputeAnalysis(const tipb::AnalyzeReq& request, const cop::OpenPairs& open, coprocessor::Response& response);

  Runtime& runtime_;
  Store& store_;
  txn::Leaders& leaders_;
  txn::LockTable& lock_table_;
  txn::GivenTimestamps& given_;
  Traffic& traffic_;
  RpcClient* rpc_;
  ReadBudget read_budget_;
  uint64_t analyses_ = 0;  ///< The number of ANALYZE requests so far, so that each draws different samples.
};

}  // namespace orrery
