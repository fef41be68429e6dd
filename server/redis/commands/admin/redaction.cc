#include "server/redis/commands/admin/redaction.h"

#include <fmt/core.h>

#include <algorithm>

#include "runtime/fiber/fiber.h"
#include "server/redis/commands/admin/commands.h"

namespace orrery {
namespace {

constexpr size_t kPublicNameBytesMax = 64;

/// Whether it has the form of a subcommand, or of the name of a setting or a user.
bool IsPlainName(ByteView word) {
  constexpr ByteView kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
  return word.size() <= kPublicNameBytesMax && word.find_first_not_of(kLetters) == ByteView::npos;
}

/// A word that is missing or too many shifts a password to the place of a name. So of the names that do not exist here,
/// only the first is shown.
bool IsPublicInConfigSet(std::span<const Bytes> words, size_t index) {
  const bool is_name = index % 2 == 0;
  if (IsRedisSetting(words[is_name ? index : index - 1])) return true;
  return index == 2 && words.size() > 3 && IsPlainName(words[index]);
}

bool IsPublicWord(const RedisCommand& command, std::span<const Bytes> words, size_t index) {
  const std::string_view name = command.name;
  if (index == 0) return true;
  if (name == "auth" || name == "hello") return false;
  if (name != "acl" && name != "config" && name != "sentinel") return true;
  // These three set passwords in Redis, so operators try it here too.
  const NoSuspendScope at_once("only short words are compared");
  if (index == 1) return IsPlainName(words[1]);
  if (name == "config") return IsWord(words[1], "SET") ? IsPublicInConfigSet(words, index) : IsWord(words[1], "GET");
  return index == 2 && IsPlainName(words[2]);
}

/// Of an argument of FUNCTION LOAD or FUNCTION RESTORE: an option, or the first line of a library, which names it.
ByteView PublicPartOfCode(ByteView word) {
  if (IsWord(word, "REPLACE") || IsWord(word, "APPEND") || IsWord(word, "FLUSH")) return word;
  return word.starts_with("#!") ? word.substr(0, word.substr(0, kPublicNameBytesMax).find('\n')) : ByteView();
}

}  // namespace

ByteView PublicRedisWord(const RedisCommand& command, std::span<const Bytes> words, size_t index) {
  return IsPublicWord(command, words, index) ? ByteView(words[index]) : kRedisRedacted;
}

std::string DescribeRedisCall(const RedisCommand& command, std::span<const Bytes> words) {
  constexpr size_t kWordsMax = 16;
  const NoSuspendScope at_once("the line is short");
  const bool has_code =
      command.name == "function" && words.size() > 1 && (IsWord(words[1], "LOAD") || IsWord(words[1], "RESTORE"));
  std::string text = "Redis " + std::string(command.name);
  for (size_t i = 1; i < std::min(words.size(), kWordsMax); ++i) {
    const ByteView word = PublicRedisWord(command, words, i);
    const ByteView shown = has_code && i > 1 ? PublicPartOfCode(word) : word;
    text += " " + Printable(shown);
    if (shown.size() < word.size()) text += fmt::format("... ({} more bytes)", word.size() - shown.size());
  }
  if (words.size() > kWordsMax) text += fmt::format(" ... ({} more arguments)", words.size() - kWordsMax);
  return text;
}

}  // namespace orrery
