#include "server/redis/commands/command.h"

#include <algorithm>

#include "runtime/base/tunable_size.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/strings/string.h"

namespace orrery {

std::vector<size_t> RedisCommand::KeysIn(std::span<const Bytes> words) const {
  std::vector<size_t> found;
  const auto size = static_cast<int64_t>(words.size());
  const int64_t last = last_key < 0 ? size + last_key : last_key;
  for (int64_t at = first_key; at > 0 && at <= last && at < size; at += key_step) {
    PushInSlices(found, static_cast<size_t>(at));
  }
  if (counted_at != 0) {
    const std::optional<int64_t> count = ParseInteger(words[static_cast<size_t>(counted_at)]);
    const int64_t room = size - counted_at - 1;
    // Of a number that cannot be right the command itself complains.
    for (int64_t i = 1; count && *count <= room && i <= *count; ++i) {
      PushInSlices(found, static_cast<size_t>(counted_at + i));
    }
  }
  if (!halved_behind.empty()) {
    auto behind = words.begin();
    while (behind != words.end() && !IsWord(*behind, halved_behind)) {
      // The group and the consumer of XREADGROUP may have any name.
      behind += IsWord(*behind, "GROUP") && words.end() - behind > 3 ? 3 : 1;
    }
    const auto begin = static_cast<size_t>(behind - words.begin()) + 1;
    for (size_t at = begin; at < begin + (words.size() - std::min(begin, words.size())) / 2; ++at)
      PushInSlices(found, at);
  }
  return found;
}

Result<std::optional<RedisRecord>> RedisCall::Find(size_t index, RedisType type) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, transaction.Find(Place(index)));
  if (record && record->is_paged() && type == RedisType::kString) {
    ORRERY_RETURN_IF_ERROR(RedisString::Load(*this, Place(index), *record));
  }
  if (!record || record->type == type) return record;
  // BLMOVE and BRPOPLPUSH wait for their first key only.
  const bool awaited = has_waited && (index == 1 || (command.flags & kRedisPushes) == 0);
  return awaited ? Result(std::optional<RedisRecord>()) : RedisWrongType();
}

std::vector<Bytes> RedisCall::Places(size_t first, size_t step) const {
  std::vector<Bytes> places;
  for (size_t i = first; i < size(); i += step) PushInSlices(places, Place(i));
  return places;
}

std::vector<Bytes> RedisCall::Batch(size_t first, size_t step) const {
  constexpr TunableSize kBatchWords("size.redis.words_per_read", kRedisRowsPerRead);
  std::vector<Bytes> batch;
  for (size_t i = first; i < size() && !kBatchWords.ReachedBy(batch.size()); i += step) {
    batch.push_back(words[i]);
    YieldAfterWork(WorkOfBytes(words[i].size()));
  }
  return batch;
}

Status RedisCall::PutString(const Bytes& place, RedisRecord record) {
  return RedisString::Replace(*this, place, std::move(record));
}

Status RedisCall::SetExpiry(RedisRecord& record, uint64_t expires_ms) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, expires_ms == 0 ? uint64_t{0} : transaction.NowMs());
  if (expires_ms != 0 && expires_ms <= now_ms) return transaction.Remove(Place(1), record);
  record.expires_ms = expires_ms;
  return transaction.Put(Place(1), record);
}

Status RedisCall::ReplyOk() const {
  reply.Ok();
  return Status::Ok();
}

Status RedisCall::ReplyNull() const {
  reply.Null();
  return Status::Ok();
}

Status RedisCall::ReplyBulk(ByteView bytes) const {
  reply.Bulk(bytes);
  return Status::Ok();
}

Status RedisWrongCount(const RedisCommand& command) {
  return RedisError("ERR wrong number of arguments for '" + Bytes(command.name) + "' command");
}

Status RedisBadExpiry(const RedisCommand& command) {
  return RedisError("ERR invalid expire time in '" + Bytes(command.name) + "' command");
}

}  // namespace orrery
