#include "server/feed/watch_events.h"

#include "server/redis/data/layout.h"

namespace orrery {
namespace {

/// The first Redis key of the database whose record is not before `bound`. Empty if the bound is not in the database.
Bytes RedisKeyFrom(const Bytes& bound, uint32_t database) {
  const Bytes terminated = bound + '\0';
  std::optional<RedisPlaceParts> parts = ParseRedisPlace(bound);
  if (!parts) parts = ParseRedisPlace(terminated);
  if (!parts || parts->database != database) return {};
  return parts->rest.empty() ? parts->key : parts->key + '\0';
}

bool ToRedisEvent(uint32_t database, watchpb::Event& event) {
  if (event.op() == watchpb::Event::RESET) {
    event.set_key(RedisKeyFrom(event.key(), database));
    if (event.end().empty()) return true;
    const bool ends_within = event.end().starts_with(RedisDatabase(database));
    event.set_end(RedisKeyFrom(event.end(), database));
    return !ends_within || event.key() < event.end();
  }
  const std::optional<RedisPlaceParts> parts = ParseRedisPlace(event.key());
  if (!parts || !parts->rest.empty()) return false;
  event.set_key(parts->key);
  if (event.op() == watchpb::Event::DELETE) return true;
  Result<RedisRecord> record = TakeRedisRecord(std::exchange(*event.mutable_value(), {}));
  // Any transactional client may have written it.
  event.set_type(record.ok() ? std::string(RedisTypeName(record->type)) : "invalid");
  if (!record.ok()) return true;
  event.set_expires_ms(record->expires_ms);
  event.set_has_value(!record->has_rows());
  event.set_size(!record->has_rows() ? record->value.size() : record->is_paged() ? record->length : record->count);
  event.set_value(std::move(record->value));
  return true;
}

}  // namespace

bool ToWatchEvent(const FeedScope& scope, FeedEvent& event, watchpb::Event& out) {
  const Keyspace keyspace = scope.keyspace.value_or(Keyspace());
  out.Clear();
  out.set_op(event.kind == FeedEvent::Kind::kPut      ? watchpb::Event::PUT
             : event.kind == FeedEvent::Kind::kDelete ? watchpb::Event::DELETE
                                                      : watchpb::Event::RESET);
  out.set_key(UserKeyAt(event.row_key, keyspace).value_or(Bytes()));
  out.set_value(std::move(event.value));
  out.set_commit(event.commit.value());
  out.set_start(event.start.value());
  if (event.kind == FeedEvent::Kind::kReset) out.set_end(UserKeyAt(event.end, keyspace).value_or(Bytes()));
  return !scope.redis_database || ToRedisEvent(*scope.redis_database, out);
}

}  // namespace orrery
