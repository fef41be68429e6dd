#include "server/redis/data/events.h"

#include <algorithm>

#include "server/redis/data/errors.h"
#include "server/redis/data/layout.h"

namespace orrery {
namespace {

/// One bit each, in the order of CONFIG GET. "A" stands for the classes.
constexpr std::string_view kEventLetters = "g$lshzxetdKE";
constexpr std::string_view kEventClasses = kEventLetters.substr(0, kEventLetters.find('K'));
constexpr uint32_t kEventClassBits = (1U << kEventClasses.size()) - 1;
constexpr char kRedisEventRowKind = 'n';

}  // namespace

Result<RedisEventFlags> RedisEventFlags::Parse(ByteView letters) {
  constexpr size_t kLettersMax = 256;
  if (letters.size() > kLettersMax) return RedisError("ERR the value of notify-keyspace-events is too long");
  RedisEventFlags flags;
  for (const char letter : letters) {
    const size_t bit = kEventLetters.find(letter);
    if (bit == std::string_view::npos && letter != 'A') {
      return RedisError("ERR notify-keyspace-events does not support '" + Printable(Bytes(1, letter)) +
                        "'; use the letters A" + Bytes(kEventLetters));
    }
    flags.bits_ |= letter == 'A' ? kEventClassBits : 1U << bit;
  }
  return flags;
}

RedisEventFlags RedisEventFlags::All() {
  return Parse(kEventLetters).value();
}

std::string RedisEventFlags::ToString() const {
  std::string letters;
  std::ranges::copy_if(kEventLetters, std::back_inserter(letters), [this](char letter) { return Has(letter); });
  return letters.starts_with(kEventClasses) ? "A" + letters.substr(kEventClasses.size()) : letters;
}

bool RedisEventFlags::Has(char letter) const {
  const size_t bit = kEventLetters.find(letter);
  return bit != std::string_view::npos && (bits_ >> bit & 1U) != 0;
}

bool RedisEventFlags::announces_any() const {
  return (bits_ & kEventClassBits) != 0 && (bits_ & ~kEventClassBits) != 0;
}

Bytes RedisEventRow(const RedisEvent& event) {
  return event.place + kRedisEventRowKind + NumberBytes(event.number) + event.kind + event.name;
}

std::optional<RedisEvent> ParseRedisEventRow(ByteView row) {
  constexpr size_t kKindAt = 1 + sizeof(uint64_t);
  const std::optional<RedisPlaceParts> parts = ParseRedisPlace(row);
  if (!parts || parts->rest.size() <= kKindAt + 1 || parts->rest.front() != kRedisEventRowKind) return std::nullopt;
  return RedisEvent{.place = Bytes(row.substr(0, row.size() - parts->rest.size())),
                    .kind = parts->rest[kKindAt],
                    .name = std::string(parts->rest.substr(kKindAt + 1)),
                    .number = NumberOf(parts->rest.substr(1))};
}

}  // namespace orrery
