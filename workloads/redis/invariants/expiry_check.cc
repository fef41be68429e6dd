#include "workloads/redis/invariants/expiry_check.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <charconv>
#include <locale>
#include <utility>

namespace orrery {
namespace {

constexpr int64_t kExpiryOfAbsentKey = -2;
constexpr int64_t kExpiryOfLastingKey = -1;

/// The option of SET that has the same unit as this command; empty if the command has none. The commands for fields
/// are named without their first letter.
ByteView UnitOfExpiryCommand(ByteView name) {
  if (name == "EXPIRE" || name == "SETEX" || name == "TTL") return "EX";
  if (name == "PEXPIRE" || name == "PSETEX" || name == "PTTL") return "PX";
  if (name == "EXPIREAT" || name == "EXPIRETIME") return "EXAT";
  return name == "PEXPIREAT" || name == "PEXPIRETIME" ? "PXAT" : "";
}

bool ReportsExpiry(ByteView name) {
  return name.ends_with("TTL") || name.ends_with("EXPIRETIME");
}

}  // namespace

RedisExpiryCheck::RedisExpiryCheck(const RedisWords& words, const std::set<Bytes>& keys, uint64_t now_ms, Query query)
    : words_(words), now_ms_(now_ms), query_(std::move(query)) {
  for (const Bytes& key : keys) before_[key] = ExpiryOf(key);
}

RedisExpiryCheck::Expiry RedisExpiryCheck::Requested(const Bytes& number, ByteView unit) const {
  int64_t count = 0;
  std::from_chars(number.data(), number.data() + number.size(), count);
  const Expiry time_ms = Expiry{count} * (unit.starts_with("EX") ? 1000 : 1) + (unit.ends_with("AT") ? 0 : now_ms_);
  return time_ms > now_ms_ ? time_ms : kExpiryOfAbsentKey;
}

size_t RedisExpiryCheck::FindOption(ByteView option, size_t from) const {
  for (size_t i = from; i < words_.size(); ++i) {
    if (boost::iequals(words_[i], option, std::locale::classic())) return i;
  }
  return 0;
}

std::optional<RedisExpiryCheck::Expiry> RedisExpiryCheck::RequestedByOptions(size_t from) const {
  for (const ByteView unit : {"EX", "PX", "EXAT", "PXAT"}) {
    if (const size_t at = FindOption(unit, from); at != 0) return Requested(words_.at(at + 1), unit);
  }
  return std::nullopt;
}

bool RedisExpiryCheck::ConditionsHold(Expiry old, Expiry requested) const {
  const auto has = [this](ByteView option) { return FindOption(option, 3) != 0; };
  if (old == kExpiryOfLastingKey) return !has("XX") && !has("GT");
  return old != kExpiryOfAbsentKey && !has("NX") && (!has("GT") || requested > old) && (!has("LT") || requested < old);
}

std::map<Bytes, RedisExpiryCheck::Expiry> RedisExpiryCheck::ExpectedChanges(const RedisAnswer& reply) const {
  const Bytes& name = words_[0];
  if (name == "BITOP") return {{words_[2], kExpiryOfLastingKey}};
  const Bytes& key = words_[1];
  if (!before_.contains(key)) return {};
  const Expiry old = before_.at(key);
  const bool existed = old != kExpiryOfAbsentKey;
  const ByteView unit = UnitOfExpiryCommand(name);
  if (name == "SET") {
    if (FindOption(existed ? "NX" : "XX", 3) != 0 || FindOption("KEEPTTL", 3) != 0) return {};
    return {{key, RequestedByOptions(3).value_or(kExpiryOfLastingKey)}};
  }
  if (name.ends_with("SETEX")) return {{key, Requested(words_[2], unit)}};
  if (name == "GETEX" && existed) {
    return {{key, RequestedByOptions(2).value_or(FindOption("PERSIST", 2) != 0 ? kExpiryOfLastingKey : old)}};
  }
  if (!unit.empty() && !ReportsExpiry(name)) {
    const Expiry requested = Requested(words_[2], unit);
    return {{key, ConditionsHold(old, requested) ? requested : old}};
  }
  if (name == "RESTORE") {
    if (words_[2] == "0") return {{key, kExpiryOfLastingKey}};
    return {{key, Requested(words_[2], FindOption("ABSTTL", 4) != 0 ? "PXAT" : "PX")}};
  }
  const bool may_copy = name == "RENAMENX" || (name == "COPY" && FindOption("DB", 3) == 0);
  if (name == "RENAME" || (may_copy && reply.number == 1)) return {{words_[2], old}};
  if (name == "PERSIST" || name == "GETSET" || name.ends_with("STORE")) return {{key, kExpiryOfLastingKey}};
  std::map<Bytes, Expiry> cleared;
  for (size_t i = 1; name == "MSET" && i < words_.size(); i += 2) cleared[words_[i]] = kExpiryOfLastingKey;
  return cleared;
}

RedisExpiryCheck::Expiry RedisExpiryCheck::Reported(Expiry expiry, ByteView name, int64_t rounding_ms) const {
  if (expiry < 0) return expiry;
  const ByteView unit = UnitOfExpiryCommand(name);
  const Expiry ms = expiry - (unit.ends_with("AT") ? 0 : now_ms_);
  return unit.starts_with("EX") ? (ms + rounding_ms) / 1000 : ms;
}

std::string RedisExpiryCheck::CheckFields(const RedisAnswer& reply) const {
  const ByteView name = ByteView(words_[0]).substr(1);
  const size_t first = words_.size() - reply.parts.size();
  for (size_t i = 0; i < reply.parts.size(); ++i) {
    const Bytes& field = words_[first + i];
    const Expiry found = query_({"HPEXPIRETIME", words_[1], "FIELDS", "1", field}).parts.at(0).number;
    const int64_t result = reply.parts[i].number;
    if (ReportsExpiry(name)) {
      const Expiry expected = Reported(found, name, 999);
      if (result != expected) return fmt::format("{} for field {}", expected, i + 1);
    } else if (result > 0) {  // The expiry was set, or the field was deleted.
      const Expiry expected = Requested(words_[2], UnitOfExpiryCommand(name));
      if (found != expected) return fmt::format("the expiry {} for field {}, not {}", expected, i + 1, found);
    }
  }
  return "";
}

std::string RedisExpiryCheck::Check(const RedisAnswer& reply) const {
  const Bytes& name = words_[0];
  if (reply.kind == RedisAnswer::Kind::kError || before_.empty()) return "";
  if (name == "SORT" || name.starts_with("GEORADIUS")) return "";
  if (name.starts_with('H') && !UnitOfExpiryCommand(ByteView(name).substr(1)).empty()) {
    if (std::string wrong = CheckFields(reply); !wrong.empty()) return wrong;
  } else if (ReportsExpiry(name)) {
    const Expiry expected = Reported(before_.at(words_[1]), name, 500);
    if (reply.number != expected) return fmt::format("{}", expected);
  }
  const std::map<Bytes, Expiry> changes = ExpectedChanges(reply);
  for (const auto& [key, old] : before_) {
    const auto change = changes.find(key);
    const Expiry expected = change != changes.end() ? change->second : std::max<Expiry>(old, kExpiryOfLastingKey);
    const Expiry found = ExpiryOf(key);
    // A key must exist if it was just given a time. Only RESTORE may bring a hash whose fields have all expired.
    const bool must_exist = change != changes.end() && expected > 0 && name != "RESTORE";
    if (found == expected || (found == kExpiryOfAbsentKey && !must_exist)) continue;
    // The option DB may name the present database, which this check does not know.
    const bool is_copied_to_db = name == "COPY" && reply.number == 1 && FindOption("DB", 3) != 0;
    if (is_copied_to_db && key == words_[2] && found == before_.at(words_[1])) continue;
    return fmt::format("the expiry {}, not {}, for {}", expected, found, Printable(key));
  }
  return "";
}

}  // namespace orrery
