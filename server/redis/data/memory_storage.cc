#include "server/redis/data/memory_storage.h"

#include <iterator>
#include <utility>

namespace orrery {
namespace {

/// Writes in place, and undoes what was not committed.
class MapTransaction final : public RedisStorageTransaction {
 public:
  MapTransaction(std::map<Bytes, Bytes>& rows, RedisMemoryStorage::ScanCost* cost, Timestamp start)
      : rows_(rows), cost_(cost), start_(start) {}
  ~MapTransaction() override { Undo(0); }

  Timestamp start() const override { return start_; }
  Result<std::optional<Bytes>> Get(const Bytes& key, Deadline) override {
    std::optional<Bytes> value = Find(key);
    Count(&RedisMemoryStorage::ScanCost::gets, value ? value->size() : 0);
    return value;
  }
  Result<std::map<Bytes, Bytes>> BatchGet(const std::vector<Bytes>& keys, Deadline) override {
    std::map<Bytes, Bytes> found;
    for (const Bytes& key : keys) {
      if (const auto row = rows_.find(key); row != rows_.end()) found.insert(*row);
    }
    return found;
  }
  Result<std::vector<KeyValue>> Scan(const RedisRange& range, Deadline) override {
    std::vector<KeyValue> found;
    if (range.begin >= range.end) return found;
    auto begin = rows_.lower_bound(range.begin);
    auto end = rows_.lower_bound(range.end);
    while (begin != end && found.size() < range.limit) {
      const auto row = range.reverse ? --end : begin++;
      found.push_back({.key = row->first, .value = range.keys_only ? Bytes() : row->second});
    }
    if (cost_ != nullptr) CountSteps(range, found);
    return found;
  }
  Status Put(const Bytes& key, Bytes value, Deadline) override { return Write(key, std::move(value)); }
  Status Erase(const Bytes& key, Deadline) override { return Write(key, std::nullopt); }
  size_t Save() const override { return undo_.size(); }
  void ReturnTo(size_t savepoint) override { Undo(savepoint); }
  Status Commit(const std::vector<Bytes>&, Timestamp, Deadline) override {
    undo_.clear();
    return Status::Ok();
  }

 private:
  std::optional<Bytes> Find(const Bytes& key) const {
    const auto row = rows_.find(key);
    return row == rows_.end() ? std::nullopt : std::optional(row->second);
  }
  void Count(uint64_t RedisMemoryStorage::ScanCost::*calls, size_t bytes) {
    if (cost_ == nullptr) return;
    ++(cost_->*calls);
    cost_->bytes += bytes;
  }
  void CountSteps(RedisRange range, const std::vector<KeyValue>& found) {
    if (!found.empty() && found.size() == range.limit) (range.reverse ? range.begin : range.end) = found.back().key;
    const auto erased = std::distance(cost_->erased.lower_bound(range.begin), cost_->erased.lower_bound(range.end));
    cost_->steps += found.size() + static_cast<uint64_t>(erased);
    for (const KeyValue& row : found) cost_->bytes += row.value.size();
  }
  void Set(const Bytes& key, std::optional<Bytes> value) {
    Count(&RedisMemoryStorage::ScanCost::writes, value ? value->size() : 0);
    if (cost_ != nullptr && value) cost_->erased.erase(key);
    if (cost_ != nullptr && !value) cost_->erased.insert(key);
    rows_.erase(key);
    if (value) rows_.emplace(key, *std::move(value));
  }
  Status Write(const Bytes& key, std::optional<Bytes> value) {
    undo_.emplace_back(key, Find(key));
    Set(key, std::move(value));
    return Status::Ok();
  }
  void Undo(size_t savepoint) {
    for (; undo_.size() > savepoint; undo_.pop_back()) Set(undo_.back().first, std::move(undo_.back().second));
  }

  std::map<Bytes, Bytes>& rows_;
  RedisMemoryStorage::ScanCost* cost_;
  Timestamp start_;
  std::vector<std::pair<Bytes, std::optional<Bytes>>> undo_;
};

}  // namespace

Result<std::unique_ptr<RedisStorageTransaction>> RedisMemoryStorage::Begin(Deadline) {
  const Timestamp start = MakeTimestamp(now_ms_, ++transactions_ & kLogicalMax);
  return std::unique_ptr<RedisStorageTransaction>(std::make_unique<MapTransaction>(rows_, cost_, start));
}

}  // namespace orrery
