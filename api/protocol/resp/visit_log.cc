#include "api/protocol/resp/visit_log.h"

#include <algorithm>
#include <cctype>

#include "runtime/base/quote.h"

namespace orrery {
namespace {

constexpr size_t kLoggedWordsMax = 16;
constexpr size_t kLoggedWordBytesMax = 60;
constexpr size_t kLoggedReplyBytesMax = 200;

std::string InCapitals(Bytes word) {
  std::ranges::transform(word, word.begin(), [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return word;
}

}  // namespace

void RedisVisitLog::OnCommand(const RedisWords& words) {
  if (words.empty()) return;
  const std::string name = InCapitals(words.front());
  std::string text = QuotedText(name, kLoggedWordBytesMax);
  text = text.substr(1, text.size() - 2);
  const size_t shown = name == "AUTH" || name == "HELLO" ? 1 : std::min(words.size(), kLoggedWordsMax);
  for (size_t i = 1; i < shown; ++i) text += " " + QuotedText(words[i], kLoggedWordBytesMax);
  if (shown < words.size()) text += " ...";
  if (name.ends_with("SUBSCRIBE") || (name == "CLIENT" && words.size() > 1 && InCapitals(words[1]) == "REPLY"))
    in_step_ = false;
  if (in_step_) return unanswered_.push_back(std::move(text));
  ORRERY_LOG(log_, LogLevel::kDebug, "redis client", "{} is sent to {}", text, address_);
}

void RedisVisitLog::OnReply(const Result<RedisAnswer>& reply) {
  const std::string text = reply.ok() ? QuotedText(reply->ToString(), kLoggedReplyBytesMax) : "no reply";
  if (unanswered_.empty()) {
    if (reply.ok()) ORRERY_LOG(log_, LogLevel::kDebug, "redis client", "{} sends {}", address_, text);
    return;
  }
  ORRERY_LOG(log_, LogLevel::kDebug, "redis client", "{} at {} -> {}", unanswered_.front(), address_, text);
  if (reply.ok()) unanswered_.pop_front();
}

}  // namespace orrery
