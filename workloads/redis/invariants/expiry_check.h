#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "api/protocol/resp/redis_visit.h"

namespace orrery {

/// Checks what one Redis command does to the expiries of its keys and fields, and what it reports about them. It
/// computes the expected times from the command's words, and shares no code with the server. Times are in milliseconds
/// since 1970. Nothing here suspends.
///
/// It does not check the keys that a command writes in another database, or the STORE options of SORT and GEORADIUS.
class RedisExpiryCheck {
 public:
  /// Runs a command that only reads, within the transaction of the checked command.
  using Query = std::function<RedisAnswer(const RedisWords&)>;

  /// Construct it before the command runs at `now_ms`. `words` outlive it, and begin with a name in capitals. `keys`
  /// are the keys among them.
  RedisExpiryCheck(const RedisWords& words, const std::set<Bytes>& keys, uint64_t now_ms, Query query);

  /// Call it after the command has run. Returns what was expected instead; empty if all is right.
  std::string Check(const RedisAnswer& reply) const;

 private:
  /// A time, or one of the negative replies of PEXPIRETIME. It is wide enough for any product of a TTL and its unit.
  using Expiry = __int128;

  Expiry ExpiryOf(const Bytes& key) const { return query_({"PEXPIRETIME", key}).number; }
  /// The expiry that `number` asks for, in the unit of the option EX, PX, EXAT or PXAT. A past time deletes.
  Expiry Requested(const Bytes& number, ByteView unit) const;
  /// The position of the option among the words from `from` on; 0 if it is absent.
  size_t FindOption(ByteView option, size_t from) const;
  /// The expiry that the options of SET or GETEX ask for, if any.
  std::optional<Expiry> RequestedByOptions(size_t from) const;
  /// Whether NX, XX, GT and LT let EXPIRE replace `old` by `requested`.
  bool ConditionsHold(Expiry old, Expiry requested) const;
  /// The keys whose expiries the command must set or clear, with the results.
  std::map<Bytes, Expiry> ExpectedChanges(const RedisAnswer& reply) const;
  /// The reply of TTL or a related command. `rounding_ms` is added before a division into seconds.
  Expiry Reported(Expiry expiry, ByteView name, int64_t rounding_ms) const;
  std::string CheckFields(const RedisAnswer& reply) const;

  const RedisWords& words_;
  const Expiry now_ms_;
  const Query query_;
  std::map<Bytes, Expiry> before_;
};

}  // namespace orrery
