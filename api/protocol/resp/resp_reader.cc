#include "api/protocol/resp/resp_reader.h"
#include "runtime/fiber/long_work.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace orrery {
namespace {

/// Behind every length and every string.
constexpr ByteView kLineEnd = "\r\n";
constexpr size_t kUnauthenticatedWordsMax = 10;
constexpr size_t kUnauthenticatedWordBytesMax = size_t{16} << 10;
/// Once so much has arrived, room is reserved for all that was announced: regrowing would copy megabytes at once.
constexpr size_t kWordsBeforeReserve = 16384;
constexpr size_t kBytesBeforeReserve = size_t{512} << 10;

/// "PUT /path HTTP/1.1".
bool IsHttpRequestLine(const RespCommand& words) {
  return words.size() == 3 && words[2].starts_with("HTTP/") &&
         (words[1].starts_with('/') || words[1] == "*" || words[1].find("://") != Bytes::npos);
}

/// Whether `word` begins with `start`, which is in lowercase, in any case.
bool BeginsWithWord(ByteView word, ByteView start) {
  const auto lower = [](char byte) { return byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte - 'A' + 'a') : byte; };
  return std::ranges::equal(word.substr(0, start.size()), start, {}, lower);
}

bool IsWholeWord(ByteView word, ByteView lowercase) {
  return word.size() == lowercase.size() && BeginsWithWord(word, lowercase);
}

/// "POST" or a Host header, in any case.
bool IsHttpWord(ByteView word) {
  return IsWholeWord(word, "post") || BeginsWithWord(word, "host:");
}

/// Whether the word that follows `words` is the payload of RESTORE or FUNCTION RESTORE.
bool PrecedesPayload(const RespCommand& words) {
  if (words.size() == 3) return IsWholeWord(words[0], "restore");
  return words.size() == 2 && IsWholeWord(words[0], "function") && IsWholeWord(words[1], "restore");
}

Status HttpRefused() {
  return Status(StatusCode::kClosed, "an HTTP request was sent to the Redis port; closing the connection");
}

Status ProtocolError(std::string words) {
  return Status(StatusCode::kInvalidArgument, "Protocol error: " + std::move(words));
}

/// Redis' `words`, followed by the limit.
Status LimitExceeded(ByteView words, ByteView subject, size_t limit, ByteView unit) {
  return ProtocolError(fmt::format("{}: {} may have at most {} {}", words, subject, limit, unit));
}

std::optional<int64_t> ParseLength(ByteView text) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

bool IsSpace(char byte) {
  return byte == ' ' || (byte >= '\t' && byte <= '\r') || byte == '\0';
}

int HexDigit(char byte) {
  if (byte >= '0' && byte <= '9') return byte - '0';
  if (byte >= 'a' && byte <= 'f') return byte - 'a' + 10;
  if (byte >= 'A' && byte <= 'F') return byte - 'A' + 10;
  return -1;
}

/// What follows a backslash within double quotes. Advances `*at` to its last byte.
char Unescape(ByteView line, size_t* at) {
  const char byte = line[*at];
  if (byte == 'x' && *at + 2 < line.size() && HexDigit(line[*at + 1]) >= 0 && HexDigit(line[*at + 2]) >= 0) {
    *at += 2;
    return static_cast<char>(HexDigit(line[*at - 1]) * 16 + HexDigit(line[*at]));
  }
  switch (byte) {
    case 'n': return '\n';
    case 'r': return '\r';
    case 't': return '\t';
    case 'b': return '\b';
    case 'a': return '\a';
    default: return byte;
  }
}

/// Reads a quoted word; `*at` stands behind its first quote, and then behind its last. False: it has none.
bool TakeQuoted(ByteView line, char quote, size_t* at, Bytes& word) {
  for (; *at < line.size(); ++*at) {
    const char byte = line[*at];
    if (byte == quote) {
      ++*at;
      return *at == line.size() || IsSpace(line[*at]);
    }
    const bool escape = byte == '\\' && *at + 1 < line.size();
    if (escape && quote == '"') {
      word.push_back(Unescape(line, &++*at));
    } else if (escape && line[*at + 1] == '\'') {
      word.push_back(line[++*at]);
    } else {
      word.push_back(byte);
    }
  }
  return false;
}

}  // namespace

size_t BytesOf(const RespCommand& command) {
  size_t bytes = 0;
  for (const Bytes& word : command) {
    bytes += sizeof(Bytes) + word.size();
    YieldAfterWork();
  }
  return bytes;
}

std::optional<RespCommand> SplitWords(ByteView line) {
  RespCommand words;
  for (size_t at = 0; at < line.size();) {
    if (IsSpace(line[at])) {
      ++at;
      continue;
    }
    Bytes word;
    while (at < line.size() && !IsSpace(line[at])) {
      const char byte = line[at++];
      if (byte != '"' && byte != '\'') {
        word.push_back(byte);
      } else if (!TakeQuoted(line, byte, &at, word)) {
        return std::nullopt;
      }
    }
    words.push_back(std::move(word));
  }
  return words;
}

Result<std::optional<ByteView>> RespReader::TakeLine(const char* complaint) {
  const ByteView rest = ByteView(buffer_).substr(position_);
  const size_t end = rest.substr(0, limits_.line_bytes_max).find('\n');
  if (end == ByteView::npos) {
    if (rest.size() >= limits_.line_bytes_max)
      return LimitExceeded(complaint, "a line", limits_.line_bytes_max, "bytes");
    return std::optional<ByteView>();
  }
  position_ += end + 1;
  ByteView line = rest.substr(0, end);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return std::optional(line);
}

Result<bool> RespReader::Begin(ByteView line) {
  if (!line.starts_with('*')) {
    std::optional<RespCommand> words = SplitWords(line);
    if (!words) return ProtocolError("unbalanced quotes in request");
    if (first_command_ && IsHttpRequestLine(*words)) return HttpRefused();
    command_ = *std::move(words);
    return !command_.empty();
  }
  const std::optional<int64_t> count = ParseLength(line.substr(1));
  if (!count) return ProtocolError("invalid multibulk length");
  if (std::cmp_greater(*count, limits_.arguments_max)) {
    return LimitExceeded("invalid multibulk length", "a command", limits_.arguments_max, "words");
  }
  if (!authenticated_ && std::cmp_greater(*count, kUnauthenticatedWordsMax)) {
    return LimitExceeded("unauthenticated multibulk length", "a command before AUTH", kUnauthenticatedWordsMax,
                         "words");
  }
  arguments_left_ = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
  return false;
}

Status RespReader::BeginArgument(ByteView line) {
  if (!line.starts_with('$')) {
    return ProtocolError("expected '$', got '" + (line.empty() ? " " : Printable(line.substr(0, 1))) + "'");
  }
  const std::optional<int64_t> size = ParseLength(line.substr(1));
  if (!size || *size < 0) return ProtocolError("invalid bulk length");
  const auto bytes = static_cast<size_t>(*size);
  const bool is_payload = PrecedesPayload(command_);
  if (const size_t limit = is_payload ? limits_.payload_bytes_max : limits_.argument_bytes_max; bytes > limit) {
    return LimitExceeded("invalid bulk length", is_payload ? "a payload" : "an argument", limit, "bytes");
  }
  if (!authenticated_ && bytes > kUnauthenticatedWordBytesMax) {
    return LimitExceeded("unauthenticated bulk length", "an argument before AUTH", kUnauthenticatedWordBytesMax,
                         "bytes");
  }
  command_bytes_ += sizeof(Bytes);
  (is_payload ? payload_bytes_ : command_bytes_) += bytes;
  if (command_bytes_ > limits_.command_bytes_max) {
    return LimitExceeded("the command is too large", "it", limits_.command_bytes_max, "bytes");
  }
  argument_left_ = bytes;
  constexpr uint64_t kUsualWordsMax = 16;
  if (command_.empty()) command_.reserve(std::min(arguments_left_, kUsualWordsMax));
  if (command_.size() == kWordsBeforeReserve) command_.reserve(command_.size() + arguments_left_);
  command_.emplace_back();
  return Status::Ok();
}

/// True once all are there.
Result<bool> RespReader::ReadArguments() {
  while (arguments_left_ > 0) {
    if (!argument_left_) {
      ORRERY_ASSIGN_OR_RETURN(const std::optional<ByteView> line, TakeLine("too big bulk count string"));
      if (!line) return false;
      ORRERY_RETURN_IF_ERROR(BeginArgument(*line));
    }
    const ByteView rest = ByteView(buffer_).substr(position_);
    const ByteView piece = rest.substr(0, *argument_left_);
    Bytes& word = command_.back();
    if (word.size() >= kBytesBeforeReserve) word.reserve(word.size() + *argument_left_);
    word.append(piece);
    position_ += piece.size();
    *argument_left_ -= piece.size();
    if (*argument_left_ > 0 || rest.size() < piece.size() + kLineEnd.size()) return false;
    if (rest.substr(piece.size(), kLineEnd.size()) != kLineEnd) {
      return ProtocolError("expected CRLF after a bulk string");
    }
    position_ += kLineEnd.size();
    argument_left_.reset();
    --arguments_left_;
  }
  return true;
}

void RespReader::Compact() {
  if (position_ == buffer_.size()) {
    buffer_.clear();
    if (buffer_.capacity() > limits_.line_bytes_max) buffer_.shrink_to_fit();
  } else if (position_ > buffer_.size() / 2) {
    buffer_.erase(0, position_);
  } else {
    return;
  }
  position_ = 0;
}

Result<std::optional<RespCommand>> RespReader::Next() {
  while (true) {
    bool whole = false;
    if (arguments_left_ == 0) {
      const bool array = position_ < buffer_.size() && buffer_[position_] == '*';
      ORRERY_ASSIGN_OR_RETURN(const std::optional<ByteView> line,
                              TakeLine(array ? "too big mbulk count string" : "too big inline request"));
      if (!line) break;
      ORRERY_ASSIGN_OR_RETURN(whole, Begin(*line));
    }
    if (arguments_left_ > 0) {
      ORRERY_ASSIGN_OR_RETURN(whole, ReadArguments());
      if (!whole) break;
    }
    if (!whole) continue;  // An empty line, or an array of nothing.
    if (IsHttpWord(command_.front())) return HttpRefused();
    first_command_ = false;
    Compact();
    command_bytes_ = 0;
    payload_bytes_ = 0;
    return std::optional(std::exchange(command_, {}));
  }
  Compact();
  return std::optional<RespCommand>();
}

}  // namespace orrery
