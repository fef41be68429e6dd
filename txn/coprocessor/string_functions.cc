#include <algorithm>
#include <boost/locale/utf.hpp>
#include <cstring>
#include <optional>
#include <vector>

#include "runtime/fiber/long_work.h"
#include "txn/coprocessor/functions.h"
#include "txn/coprocessor/support.h"

// Functions of strings, as TiDB computes them without collations: LIKE compares bytes, and LOCATE ignores case unless a
// string is binary.

namespace orrery::cop {
namespace {

/// TiDB's default max_allowed_packet.
constexpr size_t kConcatBytesMax = size_t{64} << 20;
constexpr uint64_t kLikeStepsMax = uint64_t{1} << 28;
constexpr size_t kStepsInSlice = 256;

/// Calls `visit(code point, its bytes)` for each character until that returns false. Refuses what is not UTF-8.
template <class Visit>
Status ForEachCharacter(ByteView text, Visit visit) {
  namespace utf = boost::locale::utf;
  size_t count = 0;
  for (const char *at = text.data(), *end = at + text.size(); at != end;) {
    if (++count % kStepsInSlice == 0) YieldAfterWork();
    const char* const first = at;
    const utf::code_point point = utf::utf_traits<char>::decode(at, end);
    if (point == utf::illegal || point == utf::incomplete) return Unsupported("a string that is not UTF-8");
    if (!visit(point, ByteView(first, static_cast<size_t>(at - first)))) break;
  }
  return Status::Ok();
}

/// The first `count` characters, or bytes; fewer if it has fewer.
template <bool kInCharacters>
Result<ByteView> FrontOf(ByteView text, uint64_t count) {
  if (!kInCharacters) return text.substr(0, count);
  size_t bytes = 0;
  ORRERY_RETURN_IF_ERROR(ForEachCharacter(text, [&](uint32_t, ByteView character) {
    if (count-- == 0) return false;
    bytes += character.size();
    return true;
  }));
  return text.substr(0, bytes);
}

template <bool kInCharacters>
Result<int64_t> SizeOfText(ByteView text) {
  if (!kInCharacters) return static_cast<int64_t>(text.size());
  int64_t count = 0;
  ORRERY_RETURN_IF_ERROR(ForEachCharacter(text, [&count](uint32_t, ByteView) { return ++count > 0; }));
  return count;
}

template <int64_t kFactor>
Result<Value> LengthOfText(const Expression& /*call*/, const Value& text, Context& /*context*/) {
  return Value::Int(static_cast<int64_t>(text.bytes.size()) * kFactor);
}

Result<Value> FirstByte(const Expression& /*call*/, const Value& text, Context& /*context*/) {
  return Value::Int(text.bytes.empty() ? 0 : static_cast<uint8_t>(text.bytes.front()));
}

Result<Value> TrimLeft(const Expression& /*call*/, const Value& text, Context& /*context*/) {
  return Value::Of(text.bytes.substr(std::min(text.bytes.find_first_not_of(' '), text.bytes.size())));
}

Result<Value> TrimRight(const Expression& /*call*/, const Value& text, Context& /*context*/) {
  return Value::Of(text.bytes.substr(0, text.bytes.find_last_not_of(' ') + 1));
}

template <bool kInCharacters>
Result<Value> LeftOfText(const Expression& /*call*/, const Value& text, const Value& count, Context& /*context*/) {
  const auto wanted = static_cast<uint64_t>(std::max<int64_t>(static_cast<int64_t>(BitsOf(count)), 0));
  ORRERY_ASSIGN_OR_RETURN(const ByteView front, FrontOf<kInCharacters>(text.bytes, wanted));
  return Value::Of(front);
}

template <bool kInCharacters>
Result<Value> ReverseText(const Expression& /*call*/, const Value& text, Context& context) {
  ORRERY_RETURN_IF_ERROR(context.TakeForRow(text.bytes.size()));
  Bytes reversed(text.bytes.rbegin(), text.bytes.rend());
  auto end = reversed.end();
  if (kInCharacters) {
    ORRERY_RETURN_IF_ERROR(ForEachCharacter(text.bytes, [&end](uint32_t, ByteView character) {
      end = std::copy_backward(character.begin(), character.end(), end);
      return true;
    }));
  }
  return Value::Of(context.Keep(std::move(reversed)));
}

Result<Value> Concatenate(const Expression& call, const Row& row, Context& context) {
  Bytes joined;
  for (size_t i = 0; i < call.arguments().size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const Value part, Argument<&ToText>(call, i, row, context));
    if (part.null()) return part;
    if (joined.size() + part.bytes.size() > kConcatBytesMax) return Unsupported("a CONCAT of more than 64 MiB");
    ORRERY_RETURN_IF_ERROR(context.TakeForRow(part.bytes.size()));
    joined += part.bytes;
  }
  return Value::Of(context.Keep(std::move(joined)));
}

/// Blocks of Unicode in which no letter has another case: most scripts of Asia, and emoji.
bool IsCaseless(uint32_t point) {
  return (point >= 0x590 && point < 0x10A0) || (point >= 0x2E00 && point < 0xA640) ||
         (point >= 0xAC00 && point < 0xFF00) || point >= 0x1F000;
}

/// With every letter in lower case whose lower case is ASCII. `is_needle`: refuses other letters that may have cases.
Result<ByteView> LowerAscii(ByteView text, bool is_needle, Context& context) {
  constexpr uint32_t kKelvinSign = 0x212A;
  constexpr uint32_t kDottedCapitalI = 0x130;
  ORRERY_RETURN_IF_ERROR(context.TakeForRow(text.size()));
  Bytes lower;
  bool is_exact = true;
  ORRERY_RETURN_IF_ERROR(ForEachCharacter(text, [&](uint32_t point, ByteView character) {
    if (point == kKelvinSign || point == kDottedCapitalI) {
      lower += point == kKelvinSign ? 'k' : 'i';
    } else if (point >= 'A' && point <= 'Z') {
      lower += static_cast<char>(point - 'A' + 'a');
    } else {
      lower += character;
      is_exact = !is_needle || point < 0x80 || IsCaseless(point);
    }
    return is_exact;
  }));
  if (!is_exact) return Unsupported("LOCATE of a string with letters beyond ASCII that may have cases");
  return context.Keep(std::move(lower));
}

/// `from` and the result count from 1; 0: it does not occur.
template <bool kInCharacters>
Result<Value> FindText(ByteView needle, ByteView text, int64_t from) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t size, SizeOfText<kInCharacters>(text));
  if (from < 1 || from > size + 1) return Value::Int(0);
  if (needle.empty()) return Value::Int(from);
  ORRERY_ASSIGN_OR_RETURN(const ByteView skipped, FrontOf<kInCharacters>(text, static_cast<uint64_t>(from - 1)));
  text.remove_prefix(skipped.size());
  const void* const found = text.empty() ? nullptr : memmem(text.data(), text.size(), needle.data(), needle.size());
  if (found == nullptr) return Value::Int(0);
  const ByteView before = text.substr(0, static_cast<size_t>(static_cast<const char*>(found) - text.data()));
  ORRERY_ASSIGN_OR_RETURN(const int64_t distance, SizeOfText<kInCharacters>(before));
  return Value::Int(from + distance);
}

/// The arguments of LOCATE and LIKE.
struct TwoTexts {
  ByteView first;
  ByteView second;
  int64_t number = 1;
  bool has_collation = false;  ///< Other than `binary`.
};

/// nullopt: one of them is null.
Result<std::optional<TwoTexts>> TwoTextsOf(const Expression& call, const Row& row, Context& context) {
  constexpr int32_t kBinary = -63;
  TwoTexts texts{.first = {},
                 .second = {},
                 .has_collation = call.declared().collation < 0 && call.declared().collation != kBinary};
  for (size_t i = 0; i < call.arguments().size(); ++i) {
    const auto argument = i < 2 ? &Argument<&ToText> : &Argument<&ToInteger>;
    ORRERY_ASSIGN_OR_RETURN(const Value value, argument(call, i, row, context));
    if (value.null()) return std::optional<TwoTexts>();
    if (i == 2) {
      texts.number = static_cast<int64_t>(BitsOf(value));
    } else {
      (i == 0 ? texts.first : texts.second) = value.bytes;
      texts.has_collation |= value.collation < 0 && value.collation != kBinary;
    }
  }
  return std::optional(texts);
}

template <bool kInCharacters>
Result<Value> Locate(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<TwoTexts> texts, TwoTextsOf(call, row, context));
  if (!texts) return Value();
  if (kInCharacters) {
    if (texts->has_collation) return Unsupported("LOCATE under a collation");
    ORRERY_ASSIGN_OR_RETURN(texts->first, LowerAscii(texts->first, true, context));
    ORRERY_ASSIGN_OR_RETURN(texts->second, LowerAscii(texts->second, false, context));
  }
  return FindText<kInCharacters>(texts->first, texts->second, texts->number);
}

/// One element of a pattern of LIKE.
struct LikeStep {
  enum class Kind : uint8_t { kByte, kAnyByte, kAnyBytes };
  Kind kind = Kind::kByte;
  char byte = 0;
  size_t next = 0;  ///< Where the following element begins.
};

/// As in TiDB, an escape before an ordinary byte stands for itself, and `_` directly after `%` is dropped.
LikeStep LikeStepAt(ByteView pattern, size_t at, char escape) {
  const char byte = pattern[at++];
  if (byte == escape) {
    const bool quotes = at < pattern.size() && (pattern[at] == escape || pattern[at] == '_' || pattern[at] == '%');
    return {.byte = quotes ? pattern[at] : byte, .next = quotes ? at + 1 : at};
  }
  if (byte != '%')
    return {.kind = byte == '_' ? LikeStep::Kind::kAnyByte : LikeStep::Kind::kByte, .byte = byte, .next = at};
  while (at < pattern.size() && pattern[at] != escape && (pattern[at] == '%' || pattern[at] == '_')) ++at;
  return {.kind = LikeStep::Kind::kAnyBytes, .next = at};
}

/// After a mismatch, the latest `%` takes one byte more.
Result<bool> MatchesLike(ByteView text, ByteView pattern, char escape) {
  size_t at = 0;
  size_t place = 0;
  std::optional<std::pair<size_t, size_t>> wildcard;  // Where the text and the pattern go on behind it.
  for (uint64_t steps = 1; at < text.size() || place < pattern.size(); ++steps) {
    if (steps % kStepsInSlice == 0) YieldAfterWork();
    if (steps > kLikeStepsMax) return Unsupported("a LIKE that takes more than 2^28 steps for one row");
    const std::optional<LikeStep> step =
        place < pattern.size() ? std::optional(LikeStepAt(pattern, place, escape)) : std::nullopt;
    if (step && step->kind == LikeStep::Kind::kAnyBytes) {
      if (step->next == pattern.size()) return true;
      place = step->next;
      wildcard = {at, place};
    } else if (step && at < text.size() && (step->kind == LikeStep::Kind::kAnyByte || step->byte == text[at])) {
      ++at;
      place = step->next;
    } else if (wildcard && wildcard->first < text.size()) {
      at = ++wildcard->first;
      place = wildcard->second;
    } else {
      return false;
    }
  }
  return true;
}

Result<Value> Like(const Expression& call, const Row& row, Context& context) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<TwoTexts> texts, TwoTextsOf(call, row, context));
  if (!texts) return Value();
  if (texts->has_collation) return Unsupported("LIKE under a collation");
  ORRERY_ASSIGN_OR_RETURN(const bool matches,
                          MatchesLike(texts->first, texts->second, static_cast<char>(texts->number)));
  return Value::Bool(matches);
}

constexpr Signature kStringSignatures[] = {
    {4310, "LIKE", 3, 0, &Like},
    {6001, "DATE_FORMAT", 2, 0, &DateFormat},
    {7001, "BIT_LENGTH", 1, 0, &OfOne<&ToText, &LengthOfText<8>>},
    {7003, "ASCII", 1, 0, &OfOne<&ToText, &FirstByte>},
    {7006, "CONCAT", 1, kAnyNumber, &Concatenate},
    {7026, "LTRIM", 1, 0, &OfOne<&ToText, &TrimLeft>},
    {7027, "LEFT", 2, 0, &OfTwo<&ToText, &LeftOfText<true>, &ToInteger>},
    {7028, "LEFT", 2, 0, &OfTwo<&ToText, &LeftOfText<false>, &ToInteger>},
    {7029, "LENGTH", 1, 0, &OfOne<&ToText, &LengthOfText<1>>},
    {7030, "LOCATE", 2, 0, &Locate<true>},
    {7031, "LOCATE", 3, 0, &Locate<true>},
    {7032, "LOCATE", 2, 0, &Locate<false>},
    {7033, "LOCATE", 3, 0, &Locate<false>},
    {7042, "RTRIM", 1, 0, &OfOne<&ToText, &TrimRight>},
    {7045, "REVERSE", 1, 0, &OfOne<&ToText, &ReverseText<true>>},
    {7046, "REVERSE", 1, 0, &OfOne<&ToText, &ReverseText<false>>},
};

}  // namespace

std::span<const Signature> StringSignatures() {
  return kStringSignatures;
}

}  // namespace orrery::cop
