#include "redis/cluster/cluster_storage.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/transaction.h"
#include "redis/cluster/read_cache.h"
#include "redis/data/large_containers.h"
#include "redis/data/redis_transaction.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Older stores cut no values: one read of the largest ones stays within kRedisMemoryBytesMax, and is the last.
constexpr TunableSize kPrefetchRowsPerRead("size.redis.prefetched_rows", kRedisMemoryBytesMax / kValueBytesMax);
constexpr size_t kPrefetchedBytesMax = size_t{4} << 20;

class ClusterTransaction final : public RedisStorageTransaction {
 public:
  /// `read_ahead_from` is shared by all transactions of the storage, and outlives them. `late`: for the simulator, its
  /// commit gets almost no time.
  ClusterTransaction(Runtime& runtime, std::unique_ptr<Transaction> transaction, Instant& read_ahead_from, bool late)
      : runtime_(runtime),
        transaction_(std::move(transaction)),
        cache_(transaction_->start()),
        read_ahead_from_(read_ahead_from),
        late_(late) {}

  Timestamp start() const override { return transaction_->start(); }
  Result<std::optional<Bytes>> Get(const Bytes& key, Deadline deadline) override {
    if (const RedisReadCache::Row* known = cache_.Find(key); known != nullptr) return *known;
    const ScopedStage stage("read");
    Result<std::optional<Bytes>> row = Checked(transaction_->Get(key, deadline));
    if (row.ok()) cache_.OnRead(key, *row);
    return row;
  }
  Result<std::map<Bytes, Bytes>> BatchGet(const std::vector<Bytes>& keys, Deadline deadline) override;
  Result<std::map<Bytes, Bytes>> BatchGetHeads(const std::vector<Bytes>& keys, uint32_t head_bytes,
                                               uint32_t whole_bytes, Deadline deadline) override;
  Status Prefetch(const std::vector<Bytes>& keys, uint32_t head_bytes, Deadline deadline) override;
  bool IsCached(const Bytes& key) const override { return cache_.Find(key) != nullptr; }
  Result<std::vector<KeyValue>> Scan(const RedisRange& range, Deadline deadline) override;
  Status ReadAhead(const RedisRange& needed, const RedisRange& wider, Deadline deadline) override;
  Status Put(const Bytes& key, Bytes value, Deadline deadline) override {
    written_ = true;
    cache_.OnWrite(key);
    put_bytes_ += key.size() + value.size();
    return transaction_->Put(key, std::move(value), deadline);
  }
  Status Erase(const Bytes& key, Deadline deadline) override {
    written_ = true;
    cache_.OnWrite(key);
    rewrite_allowance_ += key.size() + kRecordBytes;
    return transaction_->Erase(key, deadline);
  }
  size_t Save() const override { return transaction_->Save(); }
  void ReturnTo(size_t savepoint) override { transaction_->ReturnTo(savepoint); }
  void Squash(size_t savepoint, FunctionRef<void(ByteView, ByteView)> freed) override {
    transaction_->Squash(savepoint, freed);
  }
  void AllowOnFullDisk() override { transaction_->AllowOnFullDisk(); }
  Status Commit(const std::vector<Bytes>& read, Deadline deadline) override {
    const ScopedStage stage("commit");
    if (put_bytes_ <= rewrite_allowance_) transaction_->AllowOnFullDisk();
    if (written_) ORRERY_RETURN_IF_ERROR(transaction_->LockKeys(read, deadline));
    if (written_ && late_) {
      const Duration left = microseconds(500 << PhysicalMs(start()) % 6);
      deadline = deadline.Earlier(Deadline::After(runtime_.clock.Now(), left));
    }
    ended_ = true;
    return transaction_->Commit(deadline).status();
  }
  void Release() override {
    cache_.Release();
    // It is optimistic and holds no locks, so this sends nothing.
    if (!std::exchange(ended_, true)) transaction_->Rollback(Deadline::Never()).IgnoreError();
  }

 private:
  /// Removing a member rewrites the record of its collection, which is smaller than this.
  static constexpr size_t kRecordBytes = 96;

  /// That the safe point has passed the transaction is no command's own error: all of them have to begin anew.
  template <class T>
  Result<T> Checked(Result<T> read) const {
    if (read.code() != StatusCode::kInvalidArgument || !transaction_->too_old()) return read;
    ORRERY_PROBE(runtime_.probes, "redis.too_old");
    return Status(StatusCode::kConflict, std::string(read.status().message()));
  }

  /// Adds the rows that the cache has to `found`, and returns the keys that it does not know. May yield.
  std::vector<Bytes> GetCached(const std::vector<Bytes>& keys, std::map<Bytes, Bytes>& found) const;
  /// nullopt: the cache does not know enough of the range.
  Result<std::optional<std::vector<KeyValue>>> ScanCached(const RedisRange& range, Deadline deadline);
  Result<std::vector<KeyValue>> ScanStores(const RedisRange& range, Deadline deadline);

  Runtime& runtime_;
  std::unique_ptr<Transaction> transaction_;
  RedisReadCache cache_;
  Instant& read_ahead_from_;
  const bool late_;
  bool written_ = false;
  bool ended_ = false;
  size_t prefetched_bytes_ = 0;
  size_t put_bytes_ = 0;
  size_t rewrite_allowance_ = 0;
};

std::vector<Bytes> ClusterTransaction::GetCached(const std::vector<Bytes>& keys, std::map<Bytes, Bytes>& found) const {
  std::vector<Bytes> unknown;
  for (const Bytes& key : keys) {
    const RedisReadCache::Row* known = cache_.Find(key);
    if (known == nullptr) unknown.push_back(key);
    const bool copied = known != nullptr && *known && found.try_emplace(key, **known).second;
    YieldAfterWork(WorkOfBytes(key.size() + (copied ? (*known)->size() : 0)));
  }
  return unknown;
}

Result<std::map<Bytes, Bytes>> ClusterTransaction::BatchGet(const std::vector<Bytes>& keys, Deadline deadline) {
  constexpr size_t kCachedKeysMax = 64;
  const ScopedStage stage("read");
  std::map<Bytes, Bytes> found;
  const std::vector<Bytes> unknown = GetCached(keys, found);
  if (unknown.empty()) return found;
  ORRERY_ASSIGN_OR_RETURN(auto read, Checked(transaction_->BatchGet(unknown, deadline)));
  if (keys.size() <= kCachedKeysMax) {
    for (const Bytes& key : unknown) {
      const auto row = read.find(key);
      cache_.OnRead(key, row == read.end() ? std::nullopt : std::optional<ByteView>(row->second));
    }
  }
  read.merge(found);
  return read;
}

Result<std::map<Bytes, Bytes>> ClusterTransaction::BatchGetHeads(const std::vector<Bytes>& keys, uint32_t head_bytes,
                                                                 uint32_t whole_bytes, Deadline deadline) {
  const ScopedStage stage("read");
  std::map<Bytes, Bytes> found;
  const std::vector<Bytes> unknown = GetCached(keys, found);
  if (unknown.empty()) return found;
  // Legal: the values may be larger.
  if (runtime_.probes.Buggify("redis.few_whole_values", 0.3)) whole_bytes = PhysicalMs(start()) % 128;
  ORRERY_ASSIGN_OR_RETURN(auto read, Checked(transaction_->BatchGetHeads(
                                         unknown, {.head_bytes = head_bytes, .whole_bytes = whole_bytes}, deadline)));
  read.merge(found);
  return read;
}

Status ClusterTransaction::Prefetch(const std::vector<Bytes>& keys, uint32_t head_bytes, Deadline deadline) {
  for (size_t next = 0; next < keys.size() && prefetched_bytes_ < kPrefetchedBytesMax && cache_.knows_writes();) {
    std::vector<Bytes> some;
    for (; next < keys.size() && !kPrefetchRowsPerRead.ReachedBy(some.size()); ++next) {
      YieldAfterWork(WorkOfBytes(keys[next].size()));
      if (!IsCached(keys[next])) some.push_back(keys[next]);
    }
    const auto whole_bytes = static_cast<uint32_t>(kPrefetchedBytesMax - prefetched_bytes_);
    ORRERY_ASSIGN_OR_RETURN(auto found, BatchGetHeads(some, head_bytes, whole_bytes, deadline));
    for (Bytes& key : some) {
      const auto value = found.find(key);
      if (value == found.end()) {
        cache_.OnPrefetch(std::move(key), std::nullopt);
      } else if (value->second.size() != head_bytes) {  // Else its command reads it.
        prefetched_bytes_ += value->second.size();
        cache_.OnPrefetch(std::move(key), std::move(value->second));
      }
    }
  }
  return Status::Ok();
}

Status ClusterTransaction::ReadAhead(const RedisRange& needed, const RedisRange& wider, Deadline deadline) {
  constexpr uint32_t kLongValueBytes = 4096;
  constexpr Duration kPauseAfterLongValue = seconds(10);
  if (runtime_.clock.Now() < read_ahead_from_ || !cache_.has_room() || wider.begin >= wider.end) return Status::Ok();
  const Bytes* known_end = cache_.KnownEnd(needed.begin);
  if (known_end != nullptr && needed.end <= *known_end) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const auto cached, ScanCached(needed, deadline));
  if (cached) return Status::Ok();
  const RedisRange heads{.begin = wider.begin,
                         .end = wider.end,
                         .limit = std::min(wider.limit, 4 * kRedisRowsAhead),
                         .head_bytes = kLongValueBytes};
  ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> rows, ScanStores(heads, deadline));
  CountWork(rows.size());
  if (std::ranges::any_of(rows, [](const KeyValue& row) { return row.value.size() >= kLongValueBytes; })) {
    // The store has read them whole, which must not happen for each pop from a list of large elements.
    read_ahead_from_ = runtime_.clock.Now() + kPauseAfterLongValue;
    return Status::Ok();
  }
  ORRERY_PROBE(runtime_.probes, "redis.rows.read_ahead");
  cache_.OnScan(heads.begin, ReachedEnd(heads, rows) ? heads.end : rows.back().key + '\0', rows);
  return Status::Ok();
}

Result<std::optional<std::vector<KeyValue>>> ClusterTransaction::ScanCached(const RedisRange& range,
                                                                            Deadline deadline) {
  std::optional<std::vector<KeyValue>> rows;
  const Bytes* known_end = range.reverse ? nullptr : cache_.KnownEnd(range.begin);
  if (known_end == nullptr) return rows;
  const Bytes end = std::min(*known_end, range.end);
  rows.emplace();
  size_t bytes = 0;
  for (Bytes from = range.begin; rows->size() < range.limit && bytes < range.bytes_enough; from += '\0') {
    const Bytes* next = cache_.NextKey(from);
    if (next == nullptr || *next >= end) {
      if (end < range.end) rows.reset();
      break;
    }
    from = *next;
    ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> value, Get(from, deadline));  // It knows the transaction's own writes.
    YieldAfterWork(WorkOfBytes(from.size() + (value ? value->size() : 0)));
    if (!value) continue;
    rows->push_back({.key = from, .value = range.keys_only ? Bytes() : *std::move(value)});
    bytes += from.size() + rows->back().value.size();
  }
  return rows;
}

Result<std::vector<KeyValue>> ClusterTransaction::Scan(const RedisRange& range, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(auto cached, ScanCached(range, deadline));
  if (!cached) return ScanStores(range, deadline);
  ORRERY_PROBE(runtime_.probes, "redis.rows.scanned_in_cache");
  return *std::move(cached);
}

Result<std::vector<KeyValue>> ClusterTransaction::ScanStores(const RedisRange& range, Deadline deadline) {
  constexpr uint32_t kFewer = 8;
  const ScopedStage stage("read");
  constexpr TunableSize kRowsAtOnce("size.redis.scanned_rows",
                                    256);  // One request, so that the bytes are checked after each.
  std::vector<KeyValue> all;
  TxnRange left{.begin = range.begin,
                .end = range.end,
                .reverse = range.reverse,
                .keys_only = range.keys_only,
                .head_bytes = range.head_bytes};
  uint32_t at_once = kRowsAtOnce.Cap(range.limit);
  size_t bytes = 0;
  while (true) {
    left.limit = std::min(at_once, range.limit - static_cast<uint32_t>(all.size()));
    Result<std::vector<KeyValue>> page = Checked(transaction_->Scan(left, deadline));
    if ((page.code() == StatusCode::kInvalidArgument || page.code() == StatusCode::kTooLarge) && left.limit > 1) {
      at_once = std::max<uint32_t>(1, std::min<uint32_t>(left.limit, 256) / kFewer);  // Large values: ask for fewer.
      continue;
    }
    ORRERY_RETURN_IF_ERROR(page.status());
    const bool ended = page->size() < left.limit;
    if (!page->empty() && range.reverse) left.end = page->back().key;
    if (!page->empty() && !range.reverse) left.begin = page->back().key + '\0';
    for (const KeyValue& row : *page) bytes += row.key.size() + row.value.size();
    for (KeyValue& row : *page) PushInSlices(all, std::move(row));
    if (ended || all.size() >= range.limit || bytes >= range.bytes_enough) return all;
  }
}

class ClusterStorage final : public RedisStorage {
 public:
  ClusterStorage(Runtime& runtime, RpcClient& rpc, PdClient& pd, ClientOptions options)
      : runtime_(runtime), client_(runtime, rpc, pd, std::move(options)) {}

  Result<std::unique_ptr<RedisStorageTransaction>> Begin(Deadline deadline) override {
    const ScopedStage stage("timestamp");
    // Legal: a command's time may be nearly over when it commits. Few faults last long enough for that.
    const bool late = runtime_.probes.Buggify("redis.commit_late", 0.1);
    ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<Transaction> begun, client_.Begin(TransactionOptions(), deadline));
    return std::unique_ptr<RedisStorageTransaction>(
        std::make_unique<ClusterTransaction>(runtime_, std::move(begun), read_ahead_from_, late));
  }
  bool remote() const override { return true; }
  uint32_t HeadBytes() override {
    // Legal: any record may be longer than its head.
    return runtime_.probes.Buggify("redis.short_heads", 0.5) ? kShortHeadBytes : RedisStorage::HeadBytes();
  }

 private:
  static constexpr uint32_t kShortHeadBytes = 18;

  Runtime& runtime_;
  TransactionClient client_;
  Instant read_ahead_from_ = Instant::Min();
};

}  // namespace

std::unique_ptr<RedisStorage> NewClusterRedisStorage(Runtime& runtime, RpcClient& rpc, PdClient& pd,
                                                     std::vector<StoreId> stores) {
  ClientOptions options;
  options.stores = std::move(stores);
  options.attempt_timeout_max = seconds(4);  // A short request may make a store read hundreds of large values.
  return std::make_unique<ClusterStorage>(runtime, rpc, pd, std::move(options));
}

}  // namespace orrery
