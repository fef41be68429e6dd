#include "redis/session/sweeper.h"

#include <algorithm>

#include "api/txn_value.h"
#include "redis/session/service.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Behind all databases: when the next portion is due (eight bytes), and the place where it begins.
constexpr const char* kTurn = kRedisSweepKey;

constexpr TunableSize kPortionRows("size.redis.swept_rows", 512);
/// Between two portions of a walk, and from its end to the next one.
constexpr uint64_t kPauseMs = 100;
constexpr uint64_t kRestMs = 300'000;
/// A store that has removed this part of a portion goes on without a pause, and the others stay out for so long.
constexpr size_t kBusyPart = 4;
constexpr uint64_t kClaimMs = 1000;
/// In some simulations: walks then go on for about as long as clients work.
constexpr uint64_t kShortRestMs = 1500;
constexpr Duration kAfterError = seconds(10);
/// Single failures are normal while a cluster starts or elects a leader.
constexpr uint64_t kSweepFailuresPerWarning = 3;
constexpr Duration kSweepWarningPause = minutes(1);

/// Whether what follows a record's place has the form of a member's row.
bool IsMemberSuffix(ByteView rest) {
  return rest.size() > sizeof(uint64_t) && (rest.front() == kRedisRow || rest.front() == kRedisScore);
}

void NoteForeignRow(const Bytes& key, RedisSweeper::Portion& portion) {
  if (portion.foreign++ == 0) portion.first_foreign = key;
}

}  // namespace

RedisSweeper::RedisSweeper(RedisService& service)
    : service_(service), random_(service.runtime().random.Split("redis sweeper")) {}

void RedisSweeper::Start() {
  sweeping_ = service_.runtime().domain.Spawn("redis sweeper", [this] { Run(); });
}

void RedisSweeper::Report(const Portion& portion) {
  service_.shared().counts.sweep_removed_rows += portion.removed;
  service_.shared().counts.sweep_foreign_rows += portion.foreign;
  if (portion.foreign == 0 || service_.runtime().clock.Now() < next_warning_) return;
  next_warning_ = service_.runtime().clock.Now() + kSweepWarningPause;
  ORRERY_LOG(service_.runtime().log, LogLevel::kWarn, "redis",
             "the sweeper skipped {} row(s) under the prefix redis/ that are not Redis data, the first at '{}'",
             portion.foreign, Printable(portion.first_foreign));
}

void RedisSweeper::Run() {
  uint64_t failures_in_a_row = 0;
  Bytes claim;
  while (true) {
    Portion portion;
    const Status taken = service_.Atomically({}, [&](RedisTransaction& transaction) -> Status {
      ORRERY_ASSIGN_OR_RETURN(portion, Take(transaction, claim));
      transaction.AllowOnFullDisk();
      return Status::Ok();
    });
    Duration pause = kAfterError;
    if (taken.ok()) {
      failures_in_a_row = 0;
      Report(portion);
      claim = std::move(portion.claim);
      if (!claim.empty()) continue;
      pause = milliseconds(std::max(portion.next_ms, portion.now_ms) - portion.now_ms);
    } else {
      ++service_.shared().counts.sweep_failures;
      const LogLevel level = ++failures_in_a_row % kSweepFailuresPerWarning == 0 ? LogLevel::kWarn : LogLevel::kDebug;
      ORRERY_LOG(service_.runtime().log, level, "redis", "the sweeper cannot remove expired keys: {}",
                 taken.ToString());
    }
    // Not all stores at the same moment.
    service_.runtime().scheduler.SleepFor(pause + milliseconds(random_.Below(kPauseMs)));
  }
}

Result<RedisSweeper::Portion> RedisSweeper::Take(RedisTransaction& transaction, ByteView claim) const {
  Portion portion;
  ORRERY_ASSIGN_OR_RETURN(portion.now_ms, transaction.NowMs());
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> found, transaction.GetRow(kTurn));
  const Bytes turn = found.value_or(NumberBytes(0));
  Decoder decoder(turn);
  portion.next_ms = decoder.BigEndian64();
  Bytes position(decoder.Rest());
  const bool inside = position >= RedisDatabase(0) && position < kTurn && position.size() <= kKeyBytesMax + 1;
  if (!decoder.ok() || portion.next_ms > portion.now_ms + kRestMs || !(inside || position.empty())) {
    // No sweeper wrote this: begin anew.
    NoteForeignRow(kTurn, portion);
    portion.next_ms = 0;
    position.clear();
  }
  if (portion.next_ms > portion.now_ms && turn != claim) return portion;
  if (position.empty()) position = RedisDatabase(0);
  const RedisRange range{
      .begin = position, .end = kTurn, .limit = kPortionRows.Cap(UINT32_MAX), .bytes_enough = kScanBytesMax};
  ORRERY_ASSIGN_OR_RETURN(const RedisTransaction::Heads heads, transaction.ScanHeads(range));
  const std::vector<KeyValue>& rows = heads.rows;
  ORRERY_ASSIGN_OR_RETURN(position, Sweep(transaction, rows, portion));
  const bool ended = heads.ended && position > (rows.empty() ? Bytes() : rows.back().key);
  if (ended) position.clear();
  // Legal: sooner is more work.
  const bool rests = ended && !service_.runtime().probes.Buggify("redis.sweep_on", 0.9);
  const bool is_busy = !ended && portion.removed * kBusyPart > rows.size();
  portion.next_ms = portion.now_ms + (rests ? kRestMs : ended ? kShortRestMs : is_busy ? kClaimMs : kPauseMs);
  const Bytes next_turn = NumberBytes(portion.next_ms) + position;
  if (is_busy) portion.claim = next_turn;
  ORRERY_RETURN_IF_ERROR(transaction.PutRow(kTurn, next_turn));
  if (portion.removed > 0) ORRERY_PROBE(service_.runtime().probes, "redis.swept");
  return portion;
}

Result<Bytes> RedisSweeper::Sweep(RedisTransaction& transaction, const std::vector<KeyValue>& rows,
                                  Portion& portion) const {
  const auto expired = [&portion](const RedisRecord& record) {
    return record.expires_ms != 0 && record.expires_ms <= portion.now_ms;
  };
  Bytes position = RedisDatabase(0);
  Key key;
  for (const KeyValue& row : rows) {
    YieldAfterWork(WorkOfBytes(4 * row.key.size() + row.value.size()));
    if (row.key < position) continue;
    position = row.key + '\0';
    const std::optional<RedisPlaceParts> parts = ParseRedisPlace(row.key);
    if (!parts || !(parts->rest.empty() || IsMemberSuffix(parts->rest))) {
      NoteForeignRow(row.key, portion);
      continue;
    }
    const Bytes place = row.key.substr(0, row.key.size() - parts->rest.size());
    if (place != key.place) {
      key = {.place = place};
      std::optional<Bytes> record = row.value;
      if (!parts->rest.empty()) {
        ORRERY_ASSIGN_OR_RETURN(record, transaction.GetRow(place));
      }
      if (record) {
        Result<RedisRecord> decoded = DecodeRedisRecord(*record);
        key.foreign = !decoded.ok();
        if (decoded.ok()) key.record = std::move(decoded).value();
      }
      if (key.record && expired(*key.record)) {
        ORRERY_RETURN_IF_ERROR(transaction.EraseRow(place));
        key.record.reset();
        ++portion.removed;
      }
    }
    if (key.foreign) NoteForeignRow(row.key, portion);
    if (key.foreign || parts->rest.empty()) continue;
    const bool collection = key.record && key.record->type != RedisType::kString;
    const char kind = parts->rest.front();
    if (collection && row.key.starts_with(RedisRows(place, key.record->incarnation, kind))) {
      position = RedisRows(place, key.record->incarnation + 1, kind);  // It is live, and so is the rest of its kind.
      continue;
    }
    ORRERY_RETURN_IF_ERROR(transaction.EraseRow(row.key));
    ++portion.removed;
  }
  return position;
}

}  // namespace orrery
