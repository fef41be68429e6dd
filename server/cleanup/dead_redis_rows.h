#pragma once

#include <memory>

#include "server/cleanup/cleanup_task.h"
#include "server/redis/data/dead_rows.h"
#include "server/redis/data/event_setting.h"
#include "server/redis/data/storage.h"
#include "server/redis/data/sweep_counts.h"

namespace orrery {

class KnownTime;
struct Runtime;

/// The cleanup task for expired Redis keys, and for members whose collection is gone. It finds them in the replica's
/// newest versions, regardless of locks, and removes them in a transaction that checks them again. A record that
/// expires has a timer. The members of a collection become due once its record is gone.
class DeadRedisRows final : public CleanupTask {
 public:
  /// The references outlive it.
  DeadRedisRows(Runtime& runtime, const KnownTime& time, std::unique_ptr<RedisStorage> storage);

  uint64_t NowMs() override;
  bool has_timers() const override { return true; }
  void OnPuts(std::span<const WriteBatch::Change> puts) override;
  void OnReplica(const KeySpan& keys) override;
  Bytes EndOfBorder(const KeySpan& keys) const override;
  Result<Bytes> Read(const KeySpan& span, CleanupBatch& batch) override;
  Status Remove(const RegionSnapshot& state, std::vector<Bytes> rows) override;
  DueRanges* remembered() override { return &writes_.collections(); }

  const RedisSweepCounts& counts() const { return counts_; }
  RedisEventSetting& events() { return events_; }

 private:
  /// Judges a row that exists. Returns the row key at which reading goes on.
  Result<Bytes> Judge(RedisRowJudge& judge, const Bytes& place, ByteView value, CleanupBatch& batch);
  Result<std::optional<Bytes>> ReadRecord(const RegionSnapshot& state, const Bytes& place);
  Status NoteLockedRecords(const KeySpan& span, const CleanupBatch& batch);
  Status Erase(std::span<const Bytes> places);
  Deadline Soon() const;

  Runtime& runtime_;
  const KnownTime& time_;
  std::unique_ptr<RedisStorage> storage_;
  RedisEventSetting events_;
  RedisWriteWatch writes_;
  RedisSweepCounts counts_;
  Bytes key_buffer_;  ///< Of OnPuts.
};

}  // namespace orrery
