#include "server/redis/data/event_setting.h"

#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/redis/data/redis_transaction.h"

namespace orrery {
namespace {

constexpr TunableDuration kSettingLifetime("timeout.redis.event_setting", RedisEventSetting::kTtl, milliseconds(50));

/// Before the first database, where the sweeper does not look.
constexpr std::string_view kEventSettingRow = "redis/.config/notify-keyspace-events";
constexpr Duration kSettingReadTimeout = seconds(2);
constexpr Duration kAfterFailedSettingRead = seconds(1);

}  // namespace

void RedisEventSetting::Refresh() {
  if (reading_.running() ||
      (known_ && (!storage_.replicated() || runtime_.clock.Now() < as_of_ + kSettingLifetime.Get())))
    return;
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
  const Instant began = runtime_.clock.Now();
  RedisTransaction transaction(storage_, Deadline::After(began, kSettingReadTimeout));
  ORRERY_RETURN_IF_ERROR(transaction.Start().status());
  const Result<std::optional<Bytes>> row = transaction.GetRow(Bytes(kEventSettingRow));
  transaction.Release();
  ORRERY_RETURN_IF_ERROR(row.status());
  if (began < as_of_) return Status::Ok();
  // Any transactional client may have written the row.
  known_ = RedisEventFlags::Parse(row->value_or(Bytes())).value_or(RedisEventFlags());
  as_of_ = began;
  return Status::Ok();
}

void RedisEventSetting::Adopt(RedisEventFlags flags) {
  known_ = flags;
  as_of_ = runtime_.clock.Now() + nanoseconds(1);
}

Status WriteRedisEventSetting(RedisTransaction& transaction, RedisEventFlags flags) {
  ORRERY_RETURN_IF_ERROR(transaction.Start().status());
  const Bytes row(kEventSettingRow);
  return flags == RedisEventFlags() ? transaction.EraseRow(row) : transaction.PutRow(row, flags.ToString());
}

}  // namespace orrery
