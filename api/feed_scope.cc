#include "api/feed_scope.h"

#include <fmt/core.h>

#include <charconv>

#include "api/keys/txn_key.h"
#include "api/keys/txn_value.h"
#include "api/proto/feedpb.pb.h"
#include "runtime/base/span_set.h"

namespace orrery {
namespace {

constexpr uint32_t kFollowedDatabases = 16;

/// Empty unless all of `text` is numbers with colons between them.
std::vector<uint64_t> CursorNumbers(std::string_view text) {
  std::vector<uint64_t> numbers;
  const char* const end = text.data() + text.size();
  for (const char* at = text.data();; ++at) {
    const std::from_chars_result read = std::from_chars(at, end, numbers.emplace_back());
    at = read.ptr;
    if (read.ec != std::errc() || (at != end && *at != ':')) return {};
    if (at == end) return numbers;
  }
}

}  // namespace

Status FeedScope::Validate() const {
  const auto wrong = [](const std::string& why) { return Status(StatusCode::kInvalidArgument, why); };
  if (!keyspace && !prefix.empty()) return wrong("a prefix needs a keyspace");
  if (keyspace && keyspace->id > kKeyspaceMax) return wrong(fmt::format("there is no keyspace {}", keyspace->id));
  if (redis_database && keyspace != Keyspace()) return wrong("Redis keys are in the default keyspace only");
  if (redis_database && *redis_database >= kFollowedDatabases) {
    return wrong(
        fmt::format("there is no Redis database {}: they are 0 to {}", *redis_database, kFollowedDatabases - 1));
  }
  if (prefix.size() > kTxnKeyBytesMax) {
    return wrong(fmt::format("the prefix has {} bytes, and a key at most {}", prefix.size(), kTxnKeyBytesMax));
  }
  return Status::Ok();
}

/// The layout of Redis keys is that of server/redis/data/layout.h.
Bytes FeedScope::KeyPrefix() const {
  if (!redis_database) return prefix;
  Bytes place = fmt::format("{}{:02x}/", kRecordPrefix, *redis_database);
  for (const char byte : prefix) {
    place += byte;
    if (byte == '\0') place += '\xff';
  }
  return place;
}

KeySpan FeedScope::Rows() const {
  constexpr KeyMode kMode = KeyMode::kTransactional;
  const KeySpan keys = SpanOfPrefix(KeyPrefix());
  KeySpan rows{.begin = RowKey(kMode, keyspace.value_or(Keyspace()), keys.begin),
               .end = Bytes(1, static_cast<char>(kMode) + 1)};
  if (keyspace) rows.end = keys.end.empty() ? RowsOfKeyspace(kMode, *keyspace).end : RowKey(kMode, *keyspace, keys.end);
  return rows;
}

void ToProto(const FeedScope& scope, feedpb::Scope& out) {
  out.set_all_keyspaces(!scope.keyspace);
  out.set_keyspace(scope.keyspace.value_or(Keyspace()).id);
  out.set_redis(scope.redis_database.has_value());
  out.set_redis_database(scope.redis_database.value_or(0));
  out.set_prefix(scope.prefix);
}

Result<FeedScope> FeedScopeOf(const feedpb::Scope& scope) {
  FeedScope read{.keyspace = std::nullopt, .prefix = scope.prefix()};
  if (!scope.all_keyspaces()) read.keyspace = Keyspace{scope.keyspace()};
  if (scope.redis()) read.redis_database = scope.redis_database();
  ORRERY_RETURN_IF_ERROR(read.Validate());
  return read;
}

std::string FeedCursor(ClusterId cluster, const Moment& checkpoint) {
  std::string cursor = fmt::format("{}:{}", cluster.value(), checkpoint.at.value());
  if (checkpoint.era != 0) cursor += fmt::format(":{}:{}", checkpoint.era, checkpoint.keyspace.id);
  return cursor;
}

Result<Moment> ParseFeedCursor(ClusterId cluster, std::string_view cursor) {
  std::vector<uint64_t> numbers = CursorNumbers(cursor);
  if (numbers.size() == 2) numbers.resize(4);
  if (numbers.size() != 4 || numbers[0] == 0 || numbers[1] == 0 || numbers[3] > kKeyspaceMax) {
    return Status(StatusCode::kInvalidArgument, "\"" + Printable(cursor) + "\" is not a cursor of a change feed");
  }
  const uint64_t of = numbers[0];
  if (of == cluster.value()) {
    return Moment{.at = Timestamp(numbers[1]), .era = numbers[2], .keyspace = {static_cast<uint32_t>(numbers[3])}};
  }
  return Status(StatusCode::kInvalidArgument,
                fmt::format("the cursor is of cluster {}, and this is cluster {}: begin again with a snapshot", of,
                            cluster.value()));
}

}  // namespace orrery
