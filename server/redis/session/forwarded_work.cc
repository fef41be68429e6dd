#include "server/redis/session/forwarded_work.h"

#include <algorithm>

namespace orrery {
namespace {

constexpr uint8_t kForwardedWorkVersion = 2;

Status MalformedWork() {
  return {StatusCode::kCorruption, "a forwarded Redis transaction is malformed, or of another version"};
}

/// A number of items, each of which takes at least a byte.
size_t TakeItemCount(Decoder& decoder) {
  const uint64_t count = decoder.Varint();
  return std::min<uint64_t>(count, decoder.remaining() + 1);
}

}  // namespace

Bytes RedisForwardedWork::EncodeHead() const {
  constexpr size_t kUsualBytes = 128;
  Bytes bytes;
  bytes.reserve(kUsualBytes);
  Encoder out(bytes);
  out.Fixed8(kForwardedWorkVersion).Fixed8(static_cast<uint8_t>(kind)).Varint(database);
  out.Fixed8(static_cast<uint8_t>(protocol)).Varint(rights_revision);
  out.LengthPrefixed(principal.user).Fixed8(principal.is_store ? 1 : 0).LengthPrefixed(principal.password_salt);
  out.Fixed8(principal.gave_redis_password ? 1 : 0).LengthPrefixed(client);
  out.Fixed64(stamp.publisher).Varint(stamp.transaction);
  out.Fixed8(has_waited ? 1 : 0).LengthPrefixed(position).Varint(watched.size());
  for (const auto& [place, changed] : watched) out.LengthPrefixed(place).Varint(changed);
  return bytes;
}

void RedisForwardedWork::AppendCommand(const RespCommand& words, Bytes& out) {
  Encoder(out).Varint(words.size());
  for (const Bytes& word : words) Encoder(out).LengthPrefixed(word);
}

Result<RedisForwardedWork> RedisForwardedWork::Decode(ByteView bytes) {
  Decoder in(bytes);
  if (bytes.size() > kRedisForwardedBytesMax || in.Fixed8() != kForwardedWorkVersion) return MalformedWork();
  RedisForwardedWork work{.kind = static_cast<Kind>(in.Fixed8()),
                          .database = static_cast<uint32_t>(std::min<uint64_t>(in.Varint(), kRedisDatabases)),
                          .protocol = in.Fixed8(),
                          .rights_revision = in.Varint(),
                          .principal = {.user = std::string(in.LengthPrefixed()),
                                        .is_store = in.Fixed8() != 0,
                                        .password_salt = Bytes(in.LengthPrefixed()),
                                        .gave_redis_password = in.Fixed8() != 0},
                          .client = std::string(in.LengthPrefixed()),
                          .stamp = {.publisher = in.Fixed64(), .transaction = in.Varint()},
                          .has_waited = in.Fixed8() != 0,
                          .position = Bytes(in.LengthPrefixed())};
  for (size_t left = TakeItemCount(in); left > 0 && in.ok(); --left) {
    Bytes place(in.LengthPrefixed());
    work.watched[std::move(place)] = in.Varint();
  }
  while (in.ok() && !in.AtEnd()) {
    RespCommand& words = work.commands.emplace_back(TakeItemCount(in));
    for (Bytes& word : words) word = in.LengthPrefixed();
    if (words.empty()) return MalformedWork();
  }
  const bool is_valid = in.ok() && work.kind >= Kind::kTogether && work.kind <= Kind::kQueued &&
                        work.database < kRedisDatabases && (work.protocol == 2 || work.protocol == 3) &&
                        !work.commands.empty() && (work.kind != Kind::kAlone || work.commands.size() == 1);
  if (!is_valid) return MalformedWork();
  return work;
}

Bytes RedisForwardedResult::Encode() const {
  constexpr size_t kUsualBytes = 16;
  Bytes bytes;
  bytes.reserve(kUsualBytes + reply.size());
  Encoder out(bytes);
  out.Fixed8(static_cast<uint8_t>(status.code())).LengthPrefixed(status.message());
  out.Fixed8(needs_own_transaction ? 1 : 0).Fixed8(goes_on ? 1 : 0);
  out.Varint(waits ? static_cast<uint64_t>(waits->count()) + 1 : 0).LengthPrefixed(position);
  out.Varint(hits).Varint(misses).Varint(failed.size());
  for (const ByteView name : failed) out.LengthPrefixed(name);
  bytes.append(reply);
  return bytes;
}

Result<RedisForwardedResult> RedisForwardedResult::Decode(ByteView bytes) {
  Decoder in(bytes);
  const auto code = static_cast<StatusCode>(in.Fixed8());
  const ByteView message = in.LengthPrefixed();
  RedisForwardedResult result{.status = code == StatusCode::kOk ? Status::Ok() : Status(code, std::string(message)),
                              .needs_own_transaction = in.Fixed8() != 0,
                              .goes_on = in.Fixed8() != 0};
  if (const uint64_t waits = in.Varint(); waits != 0) result.waits = Duration(static_cast<int64_t>(waits - 1));
  result.position = in.LengthPrefixed();
  result.hits = in.Varint();
  result.misses = in.Varint();
  result.failed.resize(TakeItemCount(in));
  for (ByteView& name : result.failed) name = in.LengthPrefixed();
  result.reply = in.Rest();
  ORRERY_RETURN_IF_ERROR(in.Finish("the result of a forwarded Redis transaction"));
  return result;
}

}  // namespace orrery
