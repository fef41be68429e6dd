#include "redis/data/event_setting.h"

#include "redis/data/redis_transaction.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Before the first database, where the sweeper does not look.
constexpr std::string_view kEventSettingRow = "redis/.config/notify-keyspace-events";
constexpr Duration kEventSettingTtl = seconds(5);
constexpr Duration kSettingReadTimeout = seconds(2);
constexpr Duration kAfterFailedSettingRead = seconds(1);

}  // namespace

void RedisEventSetting::Refresh() {
  if (reading_.running() || runtime_.clock.Now() < next_read_) return;
  reading_ = runtime_.domain.Spawn("redis: event setting", [this] {
    while (!Read().ok()) {
      runtime_.scheduler.SleepFor(kAfterFailedSettingRead);
    }
  });
}

RedisEventFlags RedisEventSetting::ForWriter() {
  Refresh();
  return known_ ? *known_ : RedisEventFlags::All();
}

Status RedisEventSetting::Read() {
  const uint64_t adoptions = adoptions_;
  RedisTransaction transaction(storage_, Deadline::After(runtime_.clock.Now(), kSettingReadTimeout));
  ORRERY_RETURN_IF_ERROR(transaction.Start().status());
  const Result<std::optional<Bytes>> row = transaction.GetRow(Bytes(kEventSettingRow));
  transaction.Release();
  ORRERY_RETURN_IF_ERROR(row.status());
  // Any transactional client may have written the row.
  const RedisEventFlags flags = RedisEventFlags::Parse(row->value_or(Bytes())).value_or(RedisEventFlags());
  if (adoptions == adoptions_) Adopt(flags);  // Or its snapshot may be older than the copy.
  return Status::Ok();
}

void RedisEventSetting::Adopt(RedisEventFlags flags) {
  known_ = flags;
  ++adoptions_;
  next_read_ = storage_.replicated() ? runtime_.clock.Now() + kEventSettingTtl : Instant::Max();
}

Status WriteRedisEventSetting(RedisTransaction& transaction, RedisEventFlags flags) {
  ORRERY_RETURN_IF_ERROR(transaction.Start().status());
  const Bytes row(kEventSettingRow);
  return flags == RedisEventFlags() ? transaction.EraseRow(row) : transaction.PutRow(row, flags.ToString());
}

}  // namespace orrery
