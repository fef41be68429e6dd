#include "server/redis/session/forwarded_work.h"

#include <algorithm>

#include "server/redis/commands/arguments.h"

namespace orrery {
namespace {

constexpr uint8_t kForwardedWorkVersion = 2;
/// Work that asks for its keys, with one more byte for each command. Release 0.3.0 declines it.
constexpr uint8_t kListingWorkVersion = 3;
// The flags of an outcome. Release 0.3.0 knows only the first, and never causes the second.
constexpr uint8_t kOutcomeRunsAlone = 1;
constexpr uint8_t kOutcomeHasLists = 2;

/// A number of items, each of which takes at least a byte.
size_t TakeItemCount(Decoder& decoder) {
  const uint64_t count = decoder.Varint();
  return std::min<uint64_t>(count, decoder.remaining() + 1);
}

void PutVersions(const RedisVersions& versions, Encoder& out) {
  out.Varint(versions.size());
  for (const auto& [place, changed] : versions) out.LengthPrefixed(place).Varint(changed);
}

RedisVersions TakeVersions(Decoder& in) {
  RedisVersions versions;
  for (size_t left = TakeItemCount(in); left > 0 && in.ok(); --left) {
    Bytes place(in.LengthPrefixed());
    versions[std::move(place)] = in.Varint();
  }
  return versions;
}

}  // namespace

Bytes EncodeRedisWork(const RedisWork& work, int protocol, uint64_t rights_revision) {
  constexpr size_t kUsualBytes = 128;
  const Principal& principal = work.choices.principal;
  Bytes bytes;
  bytes.reserve(kUsualBytes);
  Encoder out(bytes);
  out.Fixed8(work.lists_keys ? kListingWorkVersion : kForwardedWorkVersion).Fixed8(static_cast<uint8_t>(work.kind));
  out.Varint(work.choices.database).Fixed8(static_cast<uint8_t>(protocol)).Varint(rights_revision);
  out.LengthPrefixed(principal.user).Fixed8(principal.is_store ? 1 : 0).LengthPrefixed(principal.password_salt);
  out.Fixed8(principal.gave_redis_password ? 1 : 0).LengthPrefixed(rights_revision == 0 ? "" : work.client_name);
  out.Fixed64(work.stamp.publisher).Varint(work.stamp.transaction);
  out.Fixed8(work.progress.waits ? 1 : 0).LengthPrefixed(work.progress.position);
  work.watched == nullptr ? PutVersions({}, out) : PutVersions(*work.watched, out);
  for (const RedisOrder& order : work.orders) {
    out.Varint(order.words.size());
    for (const Bytes& word : order.words) out.LengthPrefixed(word);
    if (work.lists_keys) out.Fixed8(order.is_tracked ? 1 : 0);
  }
  return bytes;
}

bool DecodeRedisWork(ByteView bytes, const RedisCommandTable& commands, RedisReceivedWork& received) {
  using Kind = RedisWork::Kind;
  RedisWork& work = received.work;
  Decoder in(bytes);
  const uint8_t version = in.Fixed8();
  work.lists_keys = version == kListingWorkVersion;
  if (bytes.size() > kRedisForwardedBytesMax || (version != kForwardedWorkVersion && !work.lists_keys)) return false;
  work.kind = static_cast<Kind>(in.Fixed8());
  work.choices.database = static_cast<uint32_t>(std::min<uint64_t>(in.Varint(), kRedisDatabases));
  work.choices.authenticated = true;
  received.protocol = in.Fixed8();
  received.rights_revision = in.Varint();
  work.choices.principal = {.user = std::string(in.LengthPrefixed()),
                            .is_store = in.Fixed8() != 0,
                            .password_salt = Bytes(in.LengthPrefixed()),
                            .gave_redis_password = in.Fixed8() != 0};
  work.client_name = in.LengthPrefixed();
  work.stamp = {.publisher = in.Fixed64(), .transaction = in.Varint()};
  if (in.Fixed8() != 0) work.progress.waits = Duration();
  work.progress.position = in.LengthPrefixed();
  received.watched = TakeVersions(in);
  while (in.ok() && !in.AtEnd()) {
    RedisOrder& order = received.orders.emplace_back(RedisOrder{.words = RespCommand(TakeItemCount(in))});
    for (Bytes& word : order.words) word = in.LengthPrefixed();
    order.is_tracked = work.lists_keys && in.Fixed8() != 0;
    if (!order.words.empty()) order.command = commands.Find(ToLower(order.words.front()));
    if (order.command == nullptr || !order.command->TakesWords(order.words.size())) return false;
  }
  work.orders = received.orders;
  work.watched = &received.watched;
  return in.ok() && work.kind >= Kind::kTogether && work.kind <= Kind::kQueued &&
         work.choices.database < kRedisDatabases && (received.protocol == 2 || received.protocol == 3) &&
         !work.orders.empty() && (work.kind != Kind::kAlone || work.orders.size() == 1);
}

Bytes EncodeRedisOutcome(const RedisOutcome& outcome, const RespWriter& reply, size_t sent) {
  constexpr size_t kUsualBytes = 16;
  const bool runs_alone = outcome.verdict == RedisOutcome::Verdict::kRunAlone;
  const bool has_lists = sent > 0 || !outcome.keys.read.empty() || !outcome.keys.written.empty();
  const size_t end = outcome.status.ok() ? reply.size() : sent;
  const RedisProgress& progress = outcome.progress;
  ORRERY_ASSERT(sent <= end);
  Bytes bytes;
  bytes.reserve(kUsualBytes + end - sent);
  Encoder out(bytes);
  out.Fixed8(static_cast<uint8_t>(runs_alone ? StatusCode::kCancelled : outcome.status.code()));
  out.LengthPrefixed(outcome.status.message());
  out.Fixed8((runs_alone ? kOutcomeRunsAlone : 0) | (has_lists ? kOutcomeHasLists : 0))
      .Fixed8(progress.goes_on ? 1 : 0);
  out.Varint(progress.waits ? static_cast<uint64_t>(progress.waits->count()) + 1 : 0).LengthPrefixed(progress.position);
  // Release 0.3.0 expects only names here, and passes over the kinds, which name no command.
  out.Varint(outcome.lookups.hits).Varint(outcome.lookups.misses).Varint(2 * outcome.failed.size());
  for (const auto& [command, kind] : outcome.failed) out.LengthPrefixed(command->name).LengthPrefixed('-' + kind);
  if (has_lists) {
    PutVersions(outcome.keys.read, out.Varint(sent));
    out.Varint(outcome.keys.written.size());
    for (const Bytes& place : outcome.keys.written) out.LengthPrefixed(place);
  }
  for (size_t next = sent; next < end; next += reply.PieceAt(next).size()) out.Raw(reply.PieceAt(next));
  return bytes;
}

RedisOutcome DecodeRedisOutcome(ByteView bytes, const RedisCommandTable& commands, RespWriter& reply, size_t begin) {
  RedisOutcome outcome;
  Decoder in(bytes);
  const auto code = static_cast<StatusCode>(in.Fixed8());
  const ByteView message = in.LengthPrefixed();
  const uint8_t flags = in.Fixed8();
  if (code == StatusCode::kCancelled && (flags & kOutcomeRunsAlone) != 0) {
    outcome.verdict = RedisOutcome::Verdict::kRunAlone;
  } else if (code != StatusCode::kOk) {
    outcome.status = Status(code, std::string(message));
  }
  outcome.progress.goes_on = in.Fixed8() != 0;
  if (const uint64_t waits = in.Varint(); waits != 0)
    outcome.progress.waits = Duration(static_cast<int64_t>(waits - 1));
  outcome.progress.position = in.LengthPrefixed();
  outcome.lookups = {.hits = in.Varint(), .misses = in.Varint()};
  for (size_t left = TakeItemCount(in); left > 0; --left) {
    const ByteView name = in.LengthPrefixed();
    if (const RedisCommand* command = commands.Find(name)) outcome.failed.push_back({.command = command});
    if (name.starts_with('-') && !outcome.failed.empty()) outcome.failed.back().kind = name.substr(1);
  }
  uint64_t sent = 0;
  if ((flags & kOutcomeHasLists) != 0) {
    sent = in.Varint();
    outcome.keys.read = TakeVersions(in);
    for (size_t left = TakeItemCount(in); left > 0; --left) outcome.keys.written.emplace(in.LengthPrefixed());
  }
  const ByteView rest = in.Rest();
  if (!in.ok() || sent > reply.size() - begin || !outcome.keys.IsValid()) {
    return {.status = {StatusCode::kUnknownOutcome, "the result of a forwarded Redis transaction is malformed"}};
  }
  reply.ReturnTo(begin + sent);
  reply.Append(rest);
  return outcome;
}

}  // namespace orrery
