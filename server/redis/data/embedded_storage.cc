#include "server/redis/data/embedded_storage.h"

#include <set>
#include <utility>

#include "embedded/buffered_transaction.h"
#include "embedded/core.h"
#include "runtime/fiber/mutex.h"
#include "server/redis/data/large_containers.h"

namespace orrery {
namespace {

constexpr size_t kEngineReadWork = 3;

/// The commits under way that rely on keys which expire.
struct ExpiringCommits {
  std::multiset<Timestamp> latest;
  Condition ended{"redis: a commit before an expiry"};
};

/// Only the disk can keep it waiting, and that may not be given up: deadlines are not looked at.
class EmbeddedTransaction final : public RedisStorageTransaction {
 public:
  EmbeddedTransaction(embedded::Core& core, ExpiringCommits& expiring)
      : core_(core), expiring_(expiring), buffer_(core.Now()) {}
  ~EmbeddedTransaction() override { EndCommit(); }

  Timestamp start() const override { return buffer_.moment().at; }
  Result<std::optional<Bytes>> Get(const Bytes& key, Deadline) override { return buffer_.Get(reader(), key); }
  Result<std::map<Bytes, Bytes>> BatchGet(const std::vector<Bytes>& keys, Deadline deadline) override {
    return BatchGetHeads(keys, UINT32_MAX, 0, deadline);
  }
  Result<std::map<Bytes, Bytes>> BatchGetHeads(const std::vector<Bytes>& keys, uint32_t head_bytes,
                                               uint32_t whole_bytes, Deadline deadline) override {
    std::map<Bytes, Bytes> found;
    for (const Bytes& key : keys) {
      YieldAfterWork(kEngineReadWork);
      if (found.contains(key)) continue;
      ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> value, Get(key, deadline));
      if (!value) continue;
      YieldAfterWork(WorkOfBytes(value->size()));
      const bool is_cut = value->size() > std::max(head_bytes, whole_bytes);
      if (!is_cut) whole_bytes -= std::min(whole_bytes, static_cast<uint32_t>(value->size()));
      found.emplace(key, is_cut ? value->substr(0, head_bytes) : *std::move(value));
    }
    return found;
  }
  Result<std::vector<KeyValue>> Scan(const RedisRange& range, Deadline) override {
    const std::unique_ptr<EngineIterator> rows = buffer_.Walk(reader(), {range.begin, range.end});
    std::vector<KeyValue> found;
    size_t bytes = 0;
    for (range.reverse ? rows->SeekToLast() : rows->SeekToFirst(); rows->Valid() && found.size() < range.limit;
         range.reverse ? rows->Prev() : rows->Next()) {
      PushInSlices(found, {.key = Bytes(rows->key()), .value = range.keys_only ? Bytes() : Bytes(rows->value())});
      bytes += found.back().key.size() + found.back().value.size();
      YieldAfterWork(WorkOfBytes(found.back().key.size() + found.back().value.size()));
      if (bytes >= range.bytes_enough) break;
    }
    ORRERY_RETURN_IF_ERROR(rows->status());
    return found;
  }
  Status Put(const Bytes& key, Bytes value, Deadline) override { return buffer_.Put(key, value, 0); }
  Status Erase(const Bytes& key, Deadline) override { return buffer_.Erase(key); }
  size_t Save() const override { return buffer_.Save(); }
  void ReturnTo(size_t savepoint) override {
    while (buffer_.Save() > savepoint) {
      buffer_.ReturnTo(buffer_.Save() - 1);
      YieldAfterWork();
    }
  }
  void Squash(size_t savepoint, FunctionRef<void(ByteView, ByteView)> freed) override {
    buffer_.Squash(savepoint, freed);
  }
  void Release() override { ReturnTo(0); }
  Status Commit(const std::vector<Bytes>& read, Timestamp latest, Deadline) override {
    if (!buffer_.writes()) return Status::Ok();
    for (const Bytes& key : read) {
      ORRERY_RETURN_IF_ERROR(buffer_.RelyOn(key));
      YieldAfterWork();
    }
    if (latest != Timestamp()) {
      if (core_.Now().at > latest) return Status(StatusCode::kConflict, "it is too late for the commit");
      committing_ = expiring_.latest.insert(latest);
    }
    const Status status = core_.Commit(buffer_.Take()).status();
    EndCommit();
    return status;
  }

 private:
  EngineReader& reader() { return *buffer_.moment().state->snapshot; }

  void EndCommit() {
    if (!committing_) return;
    expiring_.latest.erase(*std::exchange(committing_, std::nullopt));
    expiring_.ended.NotifyAll();
  }

  embedded::Core& core_;
  ExpiringCommits& expiring_;
  std::optional<std::multiset<Timestamp>::iterator> committing_;
  embedded::BufferedTransaction buffer_;
};

class EmbeddedStorage final : public RedisStorage {
 public:
  EmbeddedStorage(embedded::Core& core, RedisBackups* backups) : core_(core), backups_(backups) {}

  Result<std::unique_ptr<RedisStorageTransaction>> Begin(Deadline) override {
    // It must not see a key expired that one of them is about to renew.
    expiring_.ended.Await([this] { return expiring_.latest.empty() || core_.Now().at <= *expiring_.latest.begin(); });
    return std::unique_ptr<RedisStorageTransaction>(std::make_unique<EmbeddedTransaction>(core_, expiring_));
  }
  RedisBackups* backups() override { return backups_; }

 private:
  embedded::Core& core_;
  RedisBackups* backups_;
  ExpiringCommits expiring_;
};

}  // namespace

std::unique_ptr<RedisStorage> NewEmbeddedRedisStorage(embedded::Core& core, RedisBackups* backups) {
  return std::make_unique<EmbeddedStorage>(core, backups);
}

}  // namespace orrery
