#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

/// The settings, events and stored rows of keyspace notifications (docs/use/redis/events.md). Nothing here suspends.
namespace orrery {

/// The value of notify-keyspace-events: a set of letters.
class RedisEventFlags {
 public:
  /// A Redis error that names the letter.
  static Result<RedisEventFlags> Parse(ByteView letters);
  static RedisEventFlags All();
  /// As CONFIG GET shows it.
  std::string ToString() const;

  bool Has(char letter) const;
  /// Whether events of this class go to some channel.
  bool Announces(char kind) const { return Has(kind) && (Has('K') || Has('E')); }
  bool announces_any() const;
  bool operator==(const RedisEventFlags&) const = default;

 private:
  uint32_t bits_ = 0;
};

inline constexpr char kRedisGenericEvent = 'g';
inline constexpr char kRedisHashEvent = 'h';
inline constexpr char kRedisExpiryEvent = 'x';

/// One keyspace notification, about the key that is stored at `place`.
struct RedisEvent {
  Bytes place;
  char kind = kRedisGenericEvent;  ///< Its letter among the flags.
  std::string name;
  uint64_t number = 0;  ///< Orders the events of one transaction.
};

/// In a cluster an event is the deletion of a row that never exists. So change feeds carry it, it passes on a full
/// disk, and only the collector has to remove it.
///
///   PLACE n NUMBER:8 KIND:1 NAME
Bytes RedisEventRow(const RedisEvent& event);
/// Nothing if it is another row. May yield.
std::optional<RedisEvent> ParseRedisEventRow(ByteView row);

}  // namespace orrery
