#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "client/transaction.h"
#include "runtime/fiber/intrusive_list.h"
#include "server/redis/cluster/local_leaders.h"

namespace orrery {

/// A Redis storage transaction in a cluster. Each read uses this store's replica if that is the leader, and otherwise
/// sends a request. If all keys lie in one region that this store leads, the commit is a single log entry; otherwise it
/// commits as any client does.
class RedisClusterTransaction final : public RedisStorageTransaction {
 public:
  /// `leaders` may be null. It and `client` outlive the transaction.
  RedisClusterTransaction(TransactionClient& client, RedisLocalLeaders* leaders, Timestamp start);

  Timestamp start() const override { return transaction_->reads_at(); }
  Status Reserve(const std::vector<Bytes>& places, const Deadline* deadline) override;
  Result<std::optional<Bytes>> Get(const Bytes& key, Deadline deadline) override;
  Result<std::map<Bytes, Bytes>> BatchGet(const std::vector<Bytes>& keys, Deadline deadline) override;
  Result<std::map<Bytes, Bytes>> BatchGetHeads(const std::vector<Bytes>& keys, uint32_t head_bytes,
                                               uint32_t whole_bytes, Deadline deadline) override;
  Result<std::vector<KeyValue>> Scan(const RedisRange& range, Deadline deadline) override;
  Status Prefetch(const std::vector<Bytes>& keys, uint32_t head_bytes, Deadline deadline) override;
  bool IsCached(const Bytes& key) const override { return FindKnown(key) != nullptr; }
  Status Put(const Bytes& key, Bytes value, Deadline deadline) override;
  Status Erase(const Bytes& key, Deadline deadline) override;
  size_t Save() const override { return transaction_->Save(); }
  void ReturnTo(size_t savepoint) override { transaction_->ReturnTo(savepoint); }
  void Squash(size_t savepoint, FunctionRef<void(ByteView, ByteView)> freed) override {
    transaction_->Squash(savepoint, freed);
  }
  void AllowOnFullDisk() override { frees_space_ = true; }
  void AllowBytesOnFullDisk(size_t bytes) override { rewrite_allowance_ += bytes; }
  Status Commit(const std::vector<Bytes>& read, Timestamp latest, Deadline deadline) override;
  RedisCommitId CommitId() const override;
  void Release() override;

  ListHook open_hook;  ///< For RedisOpenTransactions.

 private:
  using Row = std::optional<Bytes>;

  /// What the snapshot has there, if that is known without a read. Valid until the next suspension.
  const Row* FindKnown(const Bytes& key) const;
  void Remember(const Bytes& key, Row row);
  /// From the transaction's own writes, what it knows, or the local leader. kNotLeader: it takes a request.
  Result<Row> GetLocally(const Bytes& key, Deadline deadline);
  Result<std::vector<KeyValue>> ScanPage(const TxnRange& page, Deadline deadline);
  /// kNotLeader: it takes requests.
  Status CommitLocally(const std::vector<Bytes>& read, Timestamp latest, Deadline deadline);
  template <class T>
  Result<T> Checked(Result<T> read) const;

  TransactionClient& client_;
  Runtime& runtime_;
  RedisLocalLeaders* const leaders_;
  std::unique_ptr<Transaction> transaction_;
  std::map<Bytes, Row> fetched_;  ///< Of the snapshot: rows that were prefetched, or took a request.
  size_t fetched_bytes_ = 0;
  const Row absent_;
  bool reserves_ = false;
  bool frees_space_ = false;
  size_t put_bytes_ = 0;
  size_t rewrite_allowance_ = 0;
};

/// A base class of the cluster's RedisStorage, through which the simulator's checks find its open transactions.
struct RedisOpenTransactions {
  IntrusiveList<RedisClusterTransaction, &RedisClusterTransaction::open_hook> open_transactions;
};

/// As RedisStorage::Settle.
Status SettleRedisCommit(TransactionClient& client, const RedisCommitId& commit, Deadline deadline);

}  // namespace orrery
