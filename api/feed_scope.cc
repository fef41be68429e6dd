#include "api/feed_scope.h"

#include <fmt/core.h>

#include <charconv>

#include "api/proto/feedpb.pb.h"
#include "api/txn_key.h"
#include "api/txn_value.h"
#include "runtime/base/span_set.h"

namespace orrery {
namespace {

constexpr uint32_t kFollowedDatabases = 16;

/// 0 unless all of `digits` is a number.
uint64_t WholeNumber(std::string_view digits) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return error == std::errc() && end == digits.data() + digits.size() ? number : 0;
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
  if (keyspace && !keys.end.empty()) {
    rows.end = RowKey(kMode, *keyspace, keys.end);
  } else if (keyspace && keyspace->id < kKeyspaceMax) {
    rows.end = RowKey(kMode, Keyspace{keyspace->id + 1}, "");
  }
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

std::string FeedCursor(ClusterId cluster, Timestamp checkpoint) {
  return fmt::format("{}:{}", cluster.value(), checkpoint.value());
}

Result<Timestamp> ParseFeedCursor(ClusterId cluster, std::string_view cursor) {
  const size_t colon = cursor.find(':');
  const uint64_t of = WholeNumber(cursor.substr(0, colon));
  const uint64_t checkpoint = colon == std::string_view::npos ? 0 : WholeNumber(cursor.substr(colon + 1));
  if (of == 0 || checkpoint == 0) {
    return Status(StatusCode::kInvalidArgument, "\"" + Printable(cursor) + "\" is not a cursor of a change feed");
  }
  if (of == cluster.value()) return Timestamp(checkpoint);
  return Status(StatusCode::kInvalidArgument,
                fmt::format("the cursor is of cluster {}, and this is cluster {}: begin again with a snapshot", of,
                            cluster.value()));
}

}  // namespace orrery
