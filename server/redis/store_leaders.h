#pragma once

#include "runtime/fiber/task_group.h"
#include "server/redis/cluster/local_leaders.h"
#include "txn/leaders.h"
#include "txn/mvcc/scan.h"

namespace orrery {

class Peer;
class Store;
class Traffic;
class TxnService;

/// Gives a store's Redis service direct access to the regions that the store leads, by the rules of the model in
/// raft/models/local.cc. Owned by the node.
class StoreLeaders final : public RedisLocalLeaders {
 public:
  /// The dependencies, which must outlive this object.
  struct Parts {
    Runtime& runtime;
    Store& store;
    txn::Leaders& leaders;
    TxnService& transactions;
    Traffic& traffic;
  };

  explicit StoreLeaders(const Parts& parts);

  StoreId id() const override;
  /// Serves the two phases of a commit.
  Status Serve(StoreMethod method, const google::protobuf::MessageLite& request,
               google::protobuf::MessageLite& response, Deadline deadline) override;
  std::optional<Replica> Find(ByteView row_key) override;
  Result<Timestamp> TakeTimestamp(Deadline deadline) override;
  Result<std::optional<Bytes>> Get(const Bytes& key, Timestamp at, Deadline deadline) override;
  Result<std::vector<KeyValue>> Scan(const RedisRange& range, Timestamp at, Deadline deadline) override;
  Status Commit(const RedisLocalCommit& commit, Deadline deadline) override;
  std::unique_ptr<RedisStorageTransaction> BeginUntimed() override;
  void NoteUse(FunctionRef<std::vector<Bytes>()> places, bool writes, StoreId origin) override;
  bool WaitsForDisk() const override;

 private:
  class BudgetedRead;
  class UntimedTransaction;

  /// The state under the lease of the region that holds `row_key`, if it has all versions at `at`. Does not suspend.
  std::optional<RegionSnapshot> TakeSnapshot(ByteView row_key, Timestamp at);
  bool IsLimited(ByteView row_key) const;
  /// These two take what a snapshot has at `at`, and fail with kNotLeader. They suspend for the disk.
  Result<std::optional<Bytes>> ReadRow(const RegionSnapshot& snapshot, ByteView row_key, Timestamp at,
                                       Deadline deadline);
  Result<std::vector<KeyValue>> ReadRows(const RegionSnapshot& snapshot, const RedisRange& range,
                                         txn::MvccScan::Options rows, Timestamp at, Deadline deadline);
  /// Whether a reader at `at` may return the row.
  bool MayReturn(const txn::SeenRow& row, Timestamp at) const;

  Parts parts_;
  size_t reads_ = 0;         ///< Under way with a ticket of the store's read budget.
  uint32_t wait_score_ = 0;  ///< Rises with each read that suspends, and falls a little with each read.
  /// A commit holds its latches until the fate of its entry is known, however long its caller waits.
  TaskGroup commits_;
};

}  // namespace orrery
