#include "server/redis/cluster/cluster_transaction.h"

#include <algorithm>
#include <utility>

#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/overlap.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"
#include "server/redis/data/large_containers.h"
#include "server/redis/data/redis_transaction.h"

namespace orrery {
namespace {

/// Older stores cut no values: one read of the largest ones stays within kRedisMemoryBytesMax, and is the last.
constexpr TunableSize kPrefetchRowsPerRead("size.redis.prefetched_rows", kRedisMemoryBytesMax / kValueBytesMax);
constexpr size_t kFetchedBytesMax = size_t{4} << 20;
constexpr size_t kRememberedValueBytesMax = size_t{16} << 10;
/// Removing a member rewrites the record of its collection, which is smaller than this.
constexpr size_t kRewrittenRecordBytes = 96;
/// A store applies an entry in one step, so its size bounds how long other clients wait.
constexpr TunableSize kLocalRowsMax("size.redis.local_rows", 4 * RegionCaller::kRequestKeysMax);
constexpr size_t kLocalBytesMax = 2 * RegionCaller::kRequestBytesMax;
/// Bounds a deadlock with a transaction that does not give way.
constexpr TunableDuration kReserveTimeout("timeout.redis.reserve", seconds(2), milliseconds(5));
constexpr TunableDuration kUnlockTimeout("timeout.redis.unlock", seconds(1), milliseconds(20));

Status TakesRequest() {
  return {StatusCode::kNotLeader, {}};
}

/// Whether `key` is a member of a collection that the transaction which began at `start` has created.
bool IsRowOfNewCollection(const Bytes& key, Timestamp start) {
  const Bytes incarnation = NumberBytes(start.value());
  if (key.find(incarnation) == Bytes::npos) return false;
  const std::optional<RedisPlaceParts> parts = ParseRedisPlace(key);
  return parts && !parts->rest.empty() && parts->rest.substr(1).starts_with(incarnation);
}

}  // namespace

RedisClusterTransaction::RedisClusterTransaction(TransactionClient& client, RedisLocalLeaders* leaders, Timestamp start)
    : client_(client), runtime_(client.regions().runtime()), leaders_(leaders), transaction_(client.BeginAt(start)) {}

/// That the safe point has passed the transaction is no command's own error: all of them have to begin anew.
template <class T>
Result<T> RedisClusterTransaction::Checked(Result<T> read) const {
  if (read.code() != StatusCode::kInvalidArgument || !transaction_->too_old()) return read;
  ORRERY_PROBE(runtime_.probes, "redis.too_old");
  return Status(StatusCode::kConflict, std::string(read.status().message()));
}

Status RedisClusterTransaction::Reserve(const std::vector<Bytes>& places, const Deadline* deadline) {
  const auto is_valid = [](const Bytes& place) { return place.size() <= kKeyBytesMax; };
  if (places.size() > RegionCaller::kRequestKeysMax || !std::ranges::all_of(places, is_valid)) return Status::Ok();
  const ScopedStage stage("key wait");
  ORRERY_PROBE(runtime_.probes, "redis.keys_reserved");
  reserves_ = true;
  const Deadline patience = deadline->Earlier(Deadline::After(runtime_.clock.Now(), kReserveTimeout.Get()));
  // A read of this store's disk ignores deadlines, and may hang while the event loop could still renew the locks.
  const Status status = transaction_->Reserve(places, patience, deadline);
  return status.ok() ? status : Status(StatusCode::kConflict, std::string(status.message()));
}

const RedisClusterTransaction::Row* RedisClusterTransaction::FindKnown(const Bytes& key) const {
  if (const auto found = fetched_.find(key); found != fetched_.end()) return &found->second;
  return IsRowOfNewCollection(key, start()) ? &absent_ : nullptr;
}

void RedisClusterTransaction::Remember(const Bytes& key, Row row) {
  fetched_bytes_ += key.size() + (row ? row->size() : 0) + kRedisRowOverheadBytes;
  fetched_.try_emplace(key, std::move(row));
}

Result<std::optional<Bytes>> RedisClusterTransaction::GetLocally(const Bytes& key, Deadline deadline) {
  if (!ValidateKey(key).ok() || transaction_->writes().contains(key)) return transaction_->Get(key, deadline);
  if (const Row* known = FindKnown(key); known != nullptr) return *known;
  return leaders_ == nullptr ? TakesRequest() : leaders_->Get(key, start(), deadline);
}

Result<std::optional<Bytes>> RedisClusterTransaction::Get(const Bytes& key, Deadline deadline) {
  if (Result<Row> local = GetLocally(key, deadline); local.code() != StatusCode::kNotLeader) return local;
  const ScopedStage stage("read");
  ORRERY_ASSIGN_OR_RETURN(Row row, Checked(transaction_->Get(key, deadline)));
  if (fetched_bytes_ < kFetchedBytesMax && (!row || row->size() <= kRememberedValueBytesMax)) Remember(key, row);
  return row;
}

Result<std::map<Bytes, Bytes>> RedisClusterTransaction::BatchGet(const std::vector<Bytes>& keys, Deadline deadline) {
  return BatchGetHeads(keys, 0, 0, deadline);
}

Result<std::map<Bytes, Bytes>> RedisClusterTransaction::BatchGetHeads(const std::vector<Bytes>& keys,
                                                                      uint32_t head_bytes, uint32_t whole_bytes,
                                                                      Deadline deadline) {
  const ScopedStage stage("read");
  // Legal: the values may be larger.
  if (runtime_.probes.Buggify("redis.few_whole_values", 0.3)) whole_bytes = PhysicalMs(start()) % 128;
  std::map<Bytes, Bytes> found;
  std::vector<Bytes> elsewhere;
  const auto read = [&](size_t i) -> Status {
    if (deadline.PassedAt(runtime_.clock.Now())) return {StatusCode::kTimeout, "reading the keys took too long"};
    Result<Row> row = GetLocally(keys[i], deadline);
    YieldAfterWork(WorkOfBytes(keys[i].size()));
    if (row.code() == StatusCode::kNotLeader) {
      elsewhere.push_back(keys[i]);
    } else if (row.ok() && *row) {
      Bytes& value = **row;
      const bool is_cut = head_bytes != 0 && value.size() > std::max(head_bytes, whole_bytes);
      if (!is_cut) whole_bytes -= std::min(whole_bytes, static_cast<uint32_t>(value.size()));
      found.try_emplace(keys[i], is_cut ? value.substr(0, head_bytes) : std::move(value));
    }
    return row.code() == StatusCode::kNotLeader ? Status::Ok() : row.status();
  };
  if (leaders_ != nullptr && leaders_->WaitsForDisk()) {
    ORRERY_RETURN_IF_ERROR(RunOverlapped(runtime_.domain, keys.size(), read));
  } else {
    for (size_t i = 0; i < keys.size(); ++i) ORRERY_RETURN_IF_ERROR(read(i));
  }
  if (elsewhere.empty()) return found;
  ORRERY_ASSIGN_OR_RETURN(auto others,
                          Checked(transaction_->BatchGetHeads(
                              elsewhere, {.head_bytes = head_bytes, .whole_bytes = whole_bytes}, deadline)));
  others.merge(found);
  return others;
}

Status RedisClusterTransaction::Prefetch(const std::vector<Bytes>& keys, uint32_t head_bytes, Deadline deadline) {
  for (size_t next = 0; next < keys.size() && fetched_bytes_ < kFetchedBytesMax;) {
    std::vector<Bytes> some;
    for (; next < keys.size() && !kPrefetchRowsPerRead.ReachedBy(some.size()); ++next) {
      YieldAfterWork(WorkOfBytes(keys[next].size()));
      if (!IsCached(keys[next]) && !transaction_->writes().contains(keys[next])) some.push_back(keys[next]);
    }
    const auto whole_bytes = static_cast<uint32_t>(kFetchedBytesMax - fetched_bytes_);
    ORRERY_ASSIGN_OR_RETURN(auto found, BatchGetHeads(some, head_bytes, whole_bytes, deadline));
    for (const Bytes& key : some) {
      const auto value = found.find(key);
      if (value == found.end()) {
        Remember(key, std::nullopt);
      } else if (value->second.size() != head_bytes) {  // Else its command reads it.
        Remember(key, std::move(value->second));
      }
    }
  }
  return Status::Ok();
}

/// kTooLarge where the values of so many rows do not fit into one answer.
Result<std::vector<KeyValue>> RedisClusterTransaction::ScanPage(const TxnRange& page, Deadline deadline) {
  const RedisRange range{.begin = page.begin,
                         .end = page.end.value_or(Bytes()),
                         .limit = page.limit,
                         .reverse = page.reverse,
                         .keys_only = page.keys_only,
                         .bytes_enough = kAnswerBytesMax,
                         .head_bytes = page.head_bytes};
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, leaders_->Scan(range, start(), deadline));
  if (rows.size() == range.limit || ReachedEnd(range, rows)) return rows;
  return Status(StatusCode::kTooLarge, "the values are too large to be read at once");
}

Result<std::vector<KeyValue>> RedisClusterTransaction::Scan(const RedisRange& range, Deadline deadline) {
  constexpr uint32_t kFewer = 8;
  // One request, so that the bytes are checked after each.
  constexpr TunableSize kRowsAtOnce("size.redis.scanned_rows", 256);
  const ScopedStage stage("read");
  const auto written = transaction_->writes().lower_bound(range.begin);
  bool is_local = leaders_ != nullptr;
  if (is_local && (written == transaction_->writes().end() || written->first >= range.end)) {
    Result<std::vector<KeyValue>> rows = leaders_->Scan(range, start(), deadline);
    if (rows.code() != StatusCode::kNotLeader) return rows;
    is_local = false;
  }
  std::vector<KeyValue> all;
  TxnRange left{.begin = range.begin,
                .end = range.end,
                .reverse = range.reverse,
                .keys_only = range.keys_only,
                .head_bytes = range.head_bytes};
  uint32_t at_once = kRowsAtOnce.Cap(range.limit);
  size_t bytes = 0;
  const auto scan_locally = [&](const TxnRange& page) { return ScanPage(page, deadline); };
  while (true) {
    left.limit = std::min(at_once, range.limit - static_cast<uint32_t>(all.size()));
    Result<std::vector<KeyValue>> page =
        is_local ? transaction_->Scan(left, scan_locally) : Checked(transaction_->Scan(left, deadline));
    if (page.code() == StatusCode::kNotLeader && std::exchange(is_local, false)) continue;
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

Status RedisClusterTransaction::Put(const Bytes& key, Bytes value, Deadline deadline) {
  put_bytes_ += key.size() + value.size();
  return transaction_->Put(key, std::move(value), deadline);
}

Status RedisClusterTransaction::Erase(const Bytes& key, Deadline deadline) {
  // An event frees nothing, so it must not let its put pass on a full disk.
  if (!ParseRedisEventRow(key)) rewrite_allowance_ += key.size() + kRewrittenRecordBytes;
  return transaction_->Erase(key, deadline);
}

Status RedisClusterTransaction::CommitLocally(const std::vector<Bytes>& read, Timestamp latest, Deadline deadline) {
  using Kind = RedisLocalCommit::Row::Kind;
  const WriteBuffer::Map& writes = transaction_->writes();
  if (leaders_ == nullptr || reserves_ || kLocalRowsMax.ReachedBy(writes.size() + read.size())) return TakesRequest();
  RedisLocalCommit commit{.start = start(), .latest = latest, .frees_space = frees_space_};
  commit.rows.reserve(writes.size() + read.size());
  size_t bytes = 0;
  for (const auto& [key, write] : writes) {
    const Kind kind = write.kind == BufferedWrite::Kind::kPut ? Kind::kPut : Kind::kErase;
    commit.rows.push_back({.kind = kind, .key = key, .value = write.value});
    bytes += key.size() + write.value.size();
  }
  for (const Bytes& place : read) {
    const auto written = writes.lower_bound(place);
    if (written != writes.end() && written->first == place) continue;
    // Readers of members check only the record.
    const bool changes_members = written != writes.end() && written->first.starts_with(place);
    commit.rows.push_back({.kind = changes_members ? Kind::kLock : Kind::kCheck, .key = place});
    bytes += place.size();
  }
  if (bytes > kLocalBytesMax) return TakesRequest();
  Status status = leaders_->Commit(commit, deadline);
  if (status.code() != StatusCode::kUnknownOutcome) return status;
  const Status settled = SettleRedisCommit(client_, CommitId(), deadline);
  if (settled.code() == StatusCode::kUnknownOutcome) return status;
  ORRERY_PROBE(runtime_.probes, "redis.local.outcome_settled");
  return settled;
}

RedisCommitId RedisClusterTransaction::CommitId() const {
  const WriteBuffer::Map& writes = transaction_->writes();
  return {.start = transaction_->start(), .key = writes.empty() ? Bytes() : writes.begin()->first};
}

Status SettleRedisCommit(TransactionClient& client, const RedisCommitId& commit, Deadline deadline) {
  const Result<Timestamp> committed = client.Settle(commit.start, commit.key, deadline);
  if (committed.ok() && *committed == Timestamp()) return {StatusCode::kConflict, "the region's leader has changed"};
  const Result<Timestamp> now = committed.ok() ? client.Now(deadline) : committed;
  if (now.ok() && *committed <= now->Next()) return Status::Ok();
  return {StatusCode::kUnknownOutcome, now.ok() ? "the commit is not visible yet" : now.status().ToString()};
}

Status RedisClusterTransaction::Commit(const std::vector<Bytes>& read, Timestamp latest, Deadline deadline) {
  if (transaction_->writes().empty()) return Status::Ok();
  const ScopedStage stage("commit");
  frees_space_ = frees_space_ || put_bytes_ <= rewrite_allowance_;
  // Legal: a command's time may be nearly over when it commits. Few faults last long enough for that.
  if (runtime_.probes.Buggify("redis.commit_late", 0.1)) {
    deadline = deadline.Earlier(Deadline::After(runtime_.clock.Now(), microseconds(500 << PhysicalMs(start()) % 6)));
  }
  if (Status local = CommitLocally(read, latest, deadline); local.code() != StatusCode::kNotLeader) return local;
  ORRERY_PROBE(runtime_.probes, "redis.committed_by_requests");
  if (frees_space_) transaction_->AllowOnFullDisk();
  transaction_->CommitBy(latest);
  transaction_->AvoidReservations();
  ORRERY_RETURN_IF_ERROR(transaction_->LockKeys(read, deadline));
  return transaction_->Commit(deadline).status();
}

void RedisClusterTransaction::Release() {
  ClearInSlices(fetched_);
  // It sends nothing unless keys were reserved. Locks that are left expire.
  if (transaction_->open())
    transaction_->Rollback(Deadline::After(runtime_.clock.Now(), kUnlockTimeout.Get())).IgnoreError();
}

}  // namespace orrery
