#include "api/protocol/resp/redis_visit.h"

#include <charconv>

#include "api/protocol/resp/visit_log.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {
namespace {

constexpr size_t kReadBytes = 4096;

Status NoAnswer(const Status& why) {
  return Status(StatusCode::kUnknownOutcome, "no reply: " + why.ToString());
}

Result<int64_t> NumberIn(ByteView line) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(line.data(), line.data() + line.size(), number);
  if (error == std::errc() && end == line.data() + line.size()) return number;
  return Status(StatusCode::kCorruption, "not a number: " + Printable(line));
}

}  // namespace

Status RedisAnswer::Outcome() const {
  if (kind != Kind::kError) return Status::Ok();
  if (text.starts_with("UNKNOWN ")) return Status(StatusCode::kUnknownOutcome, text);
  if (text.starts_with("TRYAGAIN ")) return Status(StatusCode::kTimeout, text);
  if (text.starts_with("OOM ")) return Status(StatusCode::kTimeout, text);  // Like TRYAGAIN, it had no effect.
  return Status(StatusCode::kCorruption, "unexpected reply: " + text);
}

std::string RedisAnswer::ToString() const {
  if (kind == Kind::kNothing) return "nil";
  if (kind == Kind::kNumber) return std::to_string(number);
  if (kind != Kind::kList) return text;
  std::string all;
  for (const RedisAnswer& part : parts) all += (all.empty() ? "" : " ") + part.ToString();
  return "[" + all + "]";
}

RedisVisit::RedisVisit(std::unique_ptr<Stream> stream, std::string address)
    : stream_(std::move(stream)), address_(std::move(address)) {}
RedisVisit::~RedisVisit() = default;
RedisVisit::RedisVisit(RedisVisit&&) noexcept = default;

Result<RedisVisit> RedisVisit::Open(Runtime& runtime, const std::string& address, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<Stream> stream, runtime.streams.Connect(address, deadline));
  RedisVisit visit(std::move(stream), address);
  if (runtime.log.Enabled(LogLevel::kDebug)) visit.log_ = std::make_unique<RedisVisitLog>(runtime.log, address);
  return visit;
}

RedisAnswer RedisVisit::Parse(Bytes bytes) {
  RedisVisit visit(nullptr, "");
  visit.received_ = std::move(bytes);
  return visit.TakeAnswer(Deadline::Never()).value();
}

void RedisVisit::OnLostReply(Clock& clock, LostReply lost) {
  clock_ = &clock;
  lost_ = std::move(lost);
}

Status RedisVisit::Fill(Deadline deadline) {
  ORRERY_ASSERT(stream_ != nullptr);
  Bytes piece(kReadBytes, '\0');
  const Instant began = lost_ ? clock_->Now() : Instant();
  const Result<size_t> got = stream_->Read(piece, deadline);
  if (!got.ok() || *got == 0) {
    const Status why = got.ok() ? Status(StatusCode::kClosed, "the store closed the connection") : got.status();
    if (lost_) lost_(why, clock_->Now() - began);
    return NoAnswer(why);
  }
  received_.append(piece, 0, *got);
  return Status::Ok();
}

Result<Bytes> RedisVisit::TakeLine(Deadline deadline) {
  size_t end = 0;
  while ((end = received_.find("\r\n")) == Bytes::npos) ORRERY_RETURN_IF_ERROR(Fill(deadline));
  Bytes line = received_.substr(0, end);
  received_.erase(0, end + 2);
  return line;
}

Result<RedisAnswer> RedisVisit::TakeAnswer(Deadline deadline) {
  if (std::exchange(awaits_auth_, false)) {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer auth, TakeAnswer(deadline));
    if (!auth.Is("OK")) return Status(StatusCode::kCorruption, "AUTH returned " + auth.ToString());
  }
  Result<RedisAnswer> answer = TakeValue(deadline);
  if (log_ != nullptr) log_->OnReply(answer);
  return answer;
}

Result<RedisAnswer> RedisVisit::TakeValue(Deadline deadline) {
  while (received_.empty()) ORRERY_RETURN_IF_ERROR(Fill(deadline));
  const char type = received_.front();
  received_.erase(0, 1);
  ORRERY_ASSIGN_OR_RETURN(const Bytes rest, TakeLine(deadline));
  if (type == '_') return RedisAnswer();
  if (type == '+' || type == ',') return RedisAnswer{.kind = RedisAnswer::Kind::kText, .text = rest};
  if (type == '-' && error_seen_) error_seen_(rest);
  // The store says this instead of accepting the connection, so it has read no command.
  if (type == '-' && rest.starts_with("ERR not enough memory: the store uses")) {
    return Status(StatusCode::kTimeout, "OOM The connection was refused: " + rest);
  }
  if (type == '-') return RedisAnswer{.kind = RedisAnswer::Kind::kError, .text = rest};
  ORRERY_ASSIGN_OR_RETURN(const int64_t number, NumberIn(rest));
  if (type == ':') return RedisAnswer{.kind = RedisAnswer::Kind::kNumber, .number = number};
  const bool bulk = type == '$' || type == '=';
  const bool list = type == '*' || type == '%' || type == '~' || type == '>';
  if (!bulk && !list) return Status(StatusCode::kCorruption, "malformed reply: " + Printable(rest));
  if (number < 0) return RedisAnswer();
  if (bulk) {
    const auto size = static_cast<size_t>(number);
    while (received_.size() < size + 2) ORRERY_RETURN_IF_ERROR(Fill(deadline));
    RedisAnswer answer{.kind = RedisAnswer::Kind::kText, .text = received_.substr(0, size)};
    received_.erase(0, size + 2);
    return answer;
  }
  RedisAnswer answer{.kind = RedisAnswer::Kind::kList};
  for (int64_t i = 0; i < (type == '%' ? 2 * number : number); ++i) {
    ORRERY_ASSIGN_OR_RETURN(RedisAnswer part, TakeValue(deadline));
    answer.parts.push_back(std::move(part));
  }
  return answer;
}

void AppendCommand(const RedisWords& words, Bytes& out) {
  out += "*" + std::to_string(words.size()) + "\r\n";
  for (const Bytes& word : words) out += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
}

Status RedisVisit::Send(const RedisCommands& commands, Deadline deadline) {
  if (!password_.empty()) {
    RedisCommands with_auth = commands;
    with_auth.insert(with_auth.begin(), RedisWords{"AUTH", TakePassword()});
    awaits_auth_ = true;
    return Send(with_auth, deadline);
  }
  Bytes all;
  for (const RedisWords& words : commands) {
    if (log_ != nullptr) log_->OnCommand(words);
    AppendCommand(words, all);
  }
  const Status sent = stream_->WriteAll(all, deadline);
  return sent.ok() ? sent : NoAnswer(sent);
}

Result<RedisAnswer> RedisVisit::Ask(const std::vector<Bytes>& words, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(Send({words}, deadline));
  ORRERY_ASSIGN_OR_RETURN(RedisAnswer answer, TakeAnswer(deadline));
  ORRERY_RETURN_IF_ERROR(answer.Outcome().Wrap(words.front()));
  return answer;
}

}  // namespace orrery
