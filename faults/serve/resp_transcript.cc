#include "faults/serve/resp_transcript.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "client/request_text.h"
#include "runtime/base/parse_digits.h"
#include "runtime/base/quote.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/command.h"

namespace orrery::faults {
namespace {

constexpr size_t kShownValueBytes = 48;
constexpr size_t kShownErrorBytes = 160;
constexpr size_t kShownWords = 12;
constexpr size_t kShownReplyBytes = 200;
constexpr std::string_view kRespLineEnd = "\r\n";

/// Quotes and a final blank are escaped too, so that no text can pass for the trace's `key "NAME"`.
std::string WithoutQuotes(ByteView bytes, size_t limit) {
  const std::string quoted = QuotedText(bytes, limit);
  return quoted.substr(1, quoted.size() - 2);
}

/// The index of the first word that may be a credential.
size_t FirstSecret(const Bytes& name, const RespCommand& words) {
  if (name == "auth" || name == "acl") return 1;
  if (name != "hello") return words.size();
  const auto auth = std::ranges::find_if(words, [](const Bytes& word) { return ToLower(word) == "auth"; });
  return static_cast<size_t>(auth - words.begin());
}

bool EndsPairing(const Bytes& name, const RespCommand& words) {
  return name.ends_with("subscribe") || name == "monitor" ||
         (name == "client" && words.size() > 1 && ToLower(words[1]) == "reply");
}

}  // namespace

std::vector<std::string> RespTranscript::OnRequestBytes(ByteView bytes) {
  std::vector<std::string> lines;
  if (!requests_malformed_) requests_.Feed(bytes);
  while (!requests_malformed_) {
    const Result<std::optional<RespCommand>> next = requests_.Next();
    requests_malformed_ = !next.ok();
    if (next.ok() && !next->has_value()) break;
    lines.push_back(next.ok() ? Describe(**next)
                              : "not a command: " + WithoutQuotes(next.status().message(), kShownErrorBytes));
  }
  return lines;
}

std::string RespTranscript::Describe(const RespCommand& words) {
  const Bytes name = ToLower(words.front());
  const RedisCommand* command = commands_.Find(name);
  std::vector<size_t> keys;
  if (command != nullptr && command->TakesWords(words.size())) keys = command->KeysIn(words);
  std::string line = command == nullptr ? QuotedText(words.front(), kShownValueBytes) : name;
  if (command != nullptr) std::ranges::transform(line, line.begin(), [](char c) { return std::toupper(c); });
  std::string brief = line;
  const size_t secret = FirstSecret(name, words);
  for (size_t i = 1; i < std::min({words.size(), secret, kShownWords}); ++i) {
    const bool is_key = std::ranges::find(keys, i) != keys.end();
    const std::string word = is_key ? " key " + QuotedText(words[i]) : " " + QuotedText(words[i], kShownValueBytes);
    line += word;
    if (is_key) brief += word;
  }
  if (secret < words.size()) {
    line += " (credentials hidden)";
  } else if (words.size() > kShownWords) {
    line += fmt::format(" and {} more", words.size() - kShownWords);
  }
  pairs_replies_ = pairs_replies_ && !EndsPairing(name, words);
  if (pairs_replies_) unanswered_.push_back(std::move(brief));
  return line;
}

std::vector<std::string> RespTranscript::OnReplyBytes(ByteView bytes) {
  reply_bytes_.append(bytes);
  std::vector<std::string> lines;
  ByteView rest = reply_bytes_;
  while (TakeElement(rest)) {
    if (elements_left_.empty()) lines.push_back(FinishReply());
  }
  reply_bytes_.erase(0, reply_bytes_.size() - rest.size());
  return lines;
}

bool RespTranscript::TakeElement(ByteView& bytes) {
  const size_t end = bytes.find(kRespLineEnd, 1);
  if (end == ByteView::npos) return false;
  const char type = bytes.front();
  const ByteView head = bytes.substr(1, end - 1);
  const std::optional<uint32_t> size = ParseDigits<uint32_t>(head);
  ByteView rest = bytes.substr(end + kRespLineEnd.size());
  const bool string = type == '$' || type == '=';
  const bool aggregate = type == '*' || type == '%' || type == '~' || type == '>';
  if (string && size) {
    if (rest.size() < *size + kRespLineEnd.size()) return false;
    AppendToReply(QuotedText(rest.substr(0, *size), kShownValueBytes));
    rest.remove_prefix(*size + kRespLineEnd.size());
  } else if (aggregate && size) {
    AppendToReply(*size == 0 ? "[]" : "[");
  } else if (string || aggregate || type == '_') {
    AppendToReply("nil");
  } else {
    AppendToReply((type == '-' ? "error " : "") + WithoutQuotes(head, kShownErrorBytes));
  }
  bytes = rest;
  if (aggregate && size.value_or(0) > 0) {
    elements_left_.push_back(uint64_t{*size} * (type == '%' ? 2 : 1));
    return true;
  }
  while (!elements_left_.empty() && --elements_left_.back() == 0) {
    elements_left_.pop_back();
    AppendToReply("]");
  }
  if (!elements_left_.empty()) AppendToReply(", ");
  return true;
}

void RespTranscript::AppendToReply(const std::string& text) {
  if (reply_.size() >= kShownReplyBytes) return;
  reply_ += text;
  if (reply_.size() >= kShownReplyBytes) reply_ += " ...";
}

std::string RespTranscript::FinishReply() {
  std::string reply = std::exchange(reply_, {});
  if (unanswered_.empty()) return reply;
  const std::string command = std::move(unanswered_.front());
  unanswered_.pop_front();
  // The error for an unknown command repeats its arguments, which may be credentials.
  if (reply.starts_with("error ERR unknown command")) reply = reply.substr(0, reply.find(", with args"));
  return command + " -> " + reply;
}

}  // namespace orrery::faults
