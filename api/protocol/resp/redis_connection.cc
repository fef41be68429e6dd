#include "api/protocol/resp/redis_connection.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/timer.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {
namespace {

/// Most clients are idle most of the time: they cost little. Whoever sends much is soon read in larger pieces.
constexpr size_t kIdleReadBytes = 1024;
constexpr size_t kBusyReadBytes = size_t{64} << 10;
constexpr size_t kReadGrowth = 4;
/// Answers wait for the rest of a pipeline up to here.
constexpr size_t kFlushBytes = size_t{256} << 10;
/// Invalidations wait this long for the answer of a running command. Few commands take longer, so few are repeated.
constexpr Duration kInvalidationDelayMax = milliseconds(100);
/// Commands that are answered together, if they have come together.
constexpr size_t kTogetherMax = 64;
constexpr size_t kTogetherBytesMax = size_t{1} << 20;
/// What an authenticated client may send ahead even when others have used up the shared limit.
constexpr size_t kAheadBytesMin = size_t{1} << 20;
/// A write that takes longer is waiting for the client, which may itself be waiting to write.
constexpr Duration kWriteStall = milliseconds(10);
/// Timeouts for writing apply to this much at a time.
constexpr size_t kWriteStepBytes = size_t{256} << 10;
/// For the worst input: empty lines.
constexpr size_t kParsedBytesPerWorkUnit = 32;
constexpr size_t kWorkUnitsPerCommand = 2;
/// Replies up to this size never wait for memory. Above kFlushBytes, so that pipelines of small ones do not either.
constexpr size_t kSmallReplyBytes = size_t{320} << 10;
constexpr Duration kReplyRoomPoll = milliseconds(2);
constexpr size_t kSmallInputBytes = size_t{32} << 10;
/// Large input counts as at least this much, because more of it may be on its way.
constexpr size_t kAdmittedBytesMin = size_t{256} << 10;
/// Executing a command copies its words several times, so this part of the input limit is admitted at once.
constexpr size_t kAdmittedPart = 8;
/// Those who were admitted may have stalled: the first in the queue waits no longer.
constexpr Duration kAdmissionWaitMax = milliseconds(250);

}  // namespace

RedisConnection::~RedisConnection() {
  load_.admitted_bytes -= admitted_bytes_;
  load_.input_bytes -= charged_input_bytes_;
  load_.reply_bytes -= charged_reply_bytes_;
}

void RedisConnection::Charge() {
  const size_t replies = output_bytes();
  load_.reply_bytes += replies - std::exchange(charged_reply_bytes_, replies);
  load_.input_bytes += reader_.held() - std::exchange(charged_input_bytes_, reader_.held());
}

void RedisConnection::AdmitInput(size_t bytes) {
  const size_t limit = options_.ahead_total_bytes_max / kAdmittedPart;
  if (bytes > kSmallInputBytes && admitted_bytes_ == 0) {
    const MutexLock lock(load_.large_input);
    const Deadline deadline = Deadline::After(runtime_.clock.Now(), kAdmissionWaitMax);
    PollUntil(runtime_, kReplyRoomPoll, deadline, [&] { return load_.admitted_bytes <= limit || ending_; });
  }
  // The payload of one RESTORE must not make all others queue.
  const size_t counted = std::max(std::min(bytes, options_.limits.command_bytes_max), kAdmittedBytesMin);
  const size_t admitted = bytes > kSmallInputBytes ? counted : 0;
  load_.admitted_bytes += admitted - std::exchange(admitted_bytes_, admitted);
}

bool RedisConnection::HoldsTooMuch() const {
  const size_t small = std::min(kSmallReplyBytes, options_.reply_total_bytes_max);
  return charged_reply_bytes_ > small && load_.reply_bytes > options_.reply_total_bytes_max;
}

bool RedisConnection::ReplyFits(bool beside_others) {
  Charge();
  return !HoldsTooMuch() ||
         (beside_others && load_.reply_bytes - charged_reply_bytes_ <= options_.reply_total_bytes_max);
}

void RedisConnection::WithReplyRoom(FunctionRef<void()> build) {
  ORRERY_PROBE(runtime_.probes, "redis.reply_waits_for_room");
  Charge();
  const MutexLock lock(load_.large_reply);
  while (load_.reply_bytes - charged_reply_bytes_ > options_.reply_total_bytes_max && !ending_) {
    runtime_.scheduler.SleepFor(kReplyRoomPoll);
  }
  build();
  Charge();
}

/// For a client that has read nothing for `overflow_timeout`. It may keep its reply while nobody needs the room.
void RedisConnection::DropIfHoldingTooMuch() {
  if (!HoldsTooMuch() || !load_.large_reply.locked() || !session_.is_evictable()) return;
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "redis",
             "{} does not read its replies, and limits.reply_bytes_max is reached; closing the connection",
             stream_.PeerName());
  stream_.Close();
}

std::string RedisConnection::Name() const {
  return stream_.PeerName();
}

Bytes RedisConnection::Receive(Deadline deadline) {
  Bytes piece(std::max(read_bytes_, kIdleReadBytes), '\0');
  const size_t got = stream_.Read(piece, deadline).value_or(0);
  if (got > 0 && !std::exchange(has_received_, true) && stream_.Identity() != nullptr) {
    session_.OnCertificate(*stream_.Identity());
  }
  const bool busy = got == piece.size() && session_.authenticated();
  read_bytes_ = busy ? std::min(piece.size() * kReadGrowth, kBusyReadBytes) : 0;
  piece.resize(got);
  return piece;
}

/// False: the client has no more.
bool RedisConnection::Fill() {
  Bytes piece;
  if (ahead_.bytes() > 0) {
    piece = ahead_.Pop();
  } else {
    const Duration patience = reader_.begun() ? options_.patience : options_.idle_max;
    const bool exempt = session_.subscribed() && !reader_.begun();
    reading_ = true;
    news_.NotifyAll();
    piece = Receive(exempt ? Deadline::Never() : Deadline::After(runtime_.clock.Now(), patience));
    reading_ = false;
    received_at_ = runtime_.clock.Now();
  }
  reader_.Feed(piece);
  YieldAfterWork(1 + piece.size() / kParsedBytesPerWorkUnit);
  return !piece.empty();
}

bool RedisConnection::ReadAhead() {
  while (session_.authenticated() && ahead_.bytes() < options_.ahead_bytes_max &&
         runtime_.process.memory().CheckBuffer(std::min(ahead_.bytes(), kAheadBytesMin)).ok() &&
         (ahead_.bytes() < kAheadBytesMin || ahead_.total_bytes() < options_.ahead_total_bytes_max)) {
    const Bytes piece = Receive(Deadline::Never());
    if (piece.empty()) return false;
    ORRERY_PROBE(runtime_.probes, "redis.read_ahead");
    ahead_.Push(piece);
    YieldAfterWork(WorkOfBytes(piece.size()));
  }
  return true;
}

/// Many clients write a whole pipeline before they read. Killed as soon as the write makes progress.
void RedisConnection::ReadWhileWriteStalls() {
  if (!overflowed_) {
    if (!ReadAhead()) return;
    runtime_.scheduler.SleepFor(options_.overflow_timeout);
  }
  // Dropping the rest lets the client finish writing, and so get to its replies and the error.
  while (!Receive(Deadline::Never()).empty()) {
    overflowed_ = true;
    ahead_.Clear();
    YieldAfterWork(WorkOfBytes(kBusyReadBytes));
  }
}

bool RedisConnection::SendPart() {
  Task reading;
  Timer stall(runtime_.scheduler, [this, &reading] {
    reading = runtime_.domain.Spawn("redis: read ahead", [this] { ReadWhileWriteStalls(); });
  });
  Timer drop(runtime_.scheduler, [this, &drop] {
    DropIfHoldingTooMuch();
    drop.Arm(runtime_.clock.Now() + options_.overflow_timeout);
  });
  Charge();
  holds_messages_ |= reply_.size() > answered_bytes_;
  if (writing_.locked()) stall.Arm(runtime_.clock.Now() + kWriteStall);
  const MutexLock lock(writing_);
  Status written;
  for (size_t sent = sent_bytes_; written.ok() && sent < reply_.size();) {
    const ByteView piece = reply_.PieceAt(sent).substr(0, kWriteStepBytes);
    const Instant now = runtime_.clock.Now();
    reading.Reset();
    stall.Arm(now + kWriteStall);
    if (reply_.size() > kSmallReplyBytes) drop.Arm(now + options_.overflow_timeout);
    written = stream_.WriteAll(piece, Deadline::After(now, options_.patience));
    sent += piece.size();
  }
  if (!written.ok()) stream_.Close();  // Nothing may follow a part of a string.
  answered_bytes_ = sent_bytes_ = 0;
  reply_.Clear();
  Charge();
  return written.ok();
}

RespWriter RedisConnection::TakeMessages() {
  passing_ = {};
  return std::exchange(told_, {});
}

void RedisConnection::AppendMessages() {
  holds_messages_ = true;
  const RespWriter messages = TakeMessages();
  reply_.Append(messages, 0, messages.size());
}

bool RedisConnection::EndAnswer() {
  answered_bytes_ = reply_.size();
  const bool is_due = holds_messages_ || told_.size() > 0 || reply_.size() >= kFlushBytes;
  return !is_due || Flush();
}

/// Between two answers.
bool RedisConnection::Flush() {
  AppendMessages();
  if (!SendPart()) return false;
  holds_messages_ = false;
  if (told_.size() > 0) news_.NotifyAll();
  return true;
}

bool RedisConnection::Tell(const RedisDisclosure& disclosure, FunctionRef<void(RespWriter&)> write) {
  const NoSuspendScope whole("a message is checked and queued as a whole");
  if (!session_.MayReceive(disclosure)) return false;
  QueueMessage(disclosure.invalidates, write);
  return true;
}

void RedisConnection::QueueMessage(bool invalidates, FunctionRef<void(RespWriter&)> write) {
  if (told_.size() > options_.told_bytes_max || (told_.size() > kAheadBytesMin && !ReplyFits(true))) {
    ORRERY_PROBE(runtime_.probes, "redis.deaf");
    if (!ending_) {
      ORRERY_LOG(runtime_.log, LogLevel::kWarn, "redis",
                 "{} reads its messages too slowly, and {} bytes of them wait; closing the connection",
                 stream_.PeerName(), told_.size());
    }
    return End();
  }
  if (ending_ && !invalidates) return;  // The client trusts its cache until the connection is closed.
  const size_t begin = told_.size();
  write(told_);
  if (invalidates) {
    if (passing_.size() == 0) passes_at_ = Deadline::After(runtime_.clock.Now(), kInvalidationDelayMax);
    passing_.Append(told_, begin, told_.size());
  }
  Charge();
  // Each subscriber gets a copy. They must not take the room of the publisher, or of new connections.
  MemoryAccount& memory = runtime_.process.memory();
  const bool is_one_of_many =
      told_.size() > MemoryAccount::kTinyBytes && load_.reply_bytes > options_.reply_total_bytes_max;
  if ((is_one_of_many && memory.IsTight()) || !memory.CheckBuffer(told_.size()).ok()) {
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "redis",
               "no room for the messages of {} in limits.memory_bytes; closing the connection", stream_.PeerName());
    TakeMessages().Clear();
    Charge();
    return End();
  }
  if (!telling_.running()) telling_ = runtime_.domain.Spawn("redis: tell", [this] { KeepTelling(); });
  news_.NotifyAll();
}

void RedisConnection::KeepTelling() {
  const auto may_tell_all = [this] { return told_.size() > 0 && quiet(); };
  const auto may_pass = [this] { return passing_.size() > 0 && !holds_messages_; };
  for (Status written; written.ok();) {
    news_.Await([&] { return may_tell_all() || may_pass(); });
    static_cast<void>(news_.AwaitUntil(passes_at_, may_tell_all));
    const MutexLock lock(writing_);
    if (may_tell_all()) {
      written = SendMessages(TakeMessages());
    } else if (may_pass() && passes_at_.PassedAt(runtime_.clock.Now())) {
      ORRERY_PROBE(runtime_.probes, "redis.tracking.passed_command");
      written = SendMessages(std::exchange(passing_, {}));
    }
  }
  stream_.Close();  // Nothing may follow a part of a message.
  End();
}

Status RedisConnection::SendMessages(const RespWriter& news) {
  telling_bytes_ = news.size();
  Status written;
  const auto send = [&](ByteView piece) {
    written = stream_.WriteAll(piece, Deadline::After(runtime_.clock.Now(), options_.patience));
    return piece.size();
  };
  // The running command appends to the reply meanwhile, so each piece is a copy.
  for (const size_t end = answered_bytes_; written.ok() && sent_bytes_ < end;) {
    sent_bytes_ += send(Bytes(reply_.PieceAt(sent_bytes_).substr(0, end - sent_bytes_)));
  }
  for (size_t sent = 0; written.ok() && sent < news.size();) sent += send(news.PieceAt(sent));
  telling_bytes_ = 0;
  Charge();
  return written;
}

std::vector<RespCommand> RedisConnection::TakeCommands(Status* malformed) {
  std::vector<RespCommand> commands;
  size_t bytes = 0;
  // The limits for a command depend on whether the one before it was a successful AUTH.
  const size_t count_max = session_.authenticated() ? kTogetherMax : 1;
  reader_.set_authenticated(session_.authenticated());
  while (commands.size() < count_max && bytes < kTogetherBytesMax) {
    Result<std::optional<RespCommand>> command = reader_.Next();
    *malformed = command.status();
    if (!command.ok() || !*command) break;
    bytes += BytesOf(**command);
    commands.push_back(**std::move(command));
    YieldAfterWork(kWorkUnitsPerCommand);
  }
  Charge();
  // Waiting would not help: the others' commands are incomplete as well.
  if (commands.empty() && malformed->ok() && reader_.held() > kAheadBytesMin &&
      load_.input_bytes - reader_.held() - ahead_.bytes() > options_.ahead_total_bytes_max) {
    *malformed = Status(StatusCode::kTooLarge, "too many large commands at once: see limits.buffer_bytes_max");
  }
  if (commands.empty() && malformed->ok()) *malformed = runtime_.process.memory().CheckBuffer(reader_.held());
  return commands;
}

void RedisConnection::Serve() {
  AnswerCommands();
  telling_.Reset();
  session_.Close();
  ahead_.Clear();
  if (has_refused_input_) DiscardInput();
}

/// Closing with unread input would reset the connection: the client's write would fail before it reads the error.
void RedisConnection::DiscardInput() {
  reader_ = RespReader(options_.limits);
  Charge();
  AdmitInput(0);
  if (std::exchange(ending_, true)) return;
  reading_ = true;
  const Deadline end = Deadline::After(runtime_.clock.Now(), options_.patience);
  while (!end.PassedAt(runtime_.clock.Now()) &&
         !Receive(Deadline::After(runtime_.clock.Now(), options_.overflow_timeout)).empty()) {
    YieldAfterWork(WorkOfBytes(kBusyReadBytes));
  }
}

void RedisConnection::RefuseRestOfPipeline() {
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "redis",
             "{}: pipeline too long, and its replies are not read; closing the connection", stream_.PeerName());
  reply_.Error(
      "ERR pipeline too long: too much was sent without reading replies; this command and all after it were not "
      "executed");
  has_refused_input_ = SendPart() && stream_.FinishWriting().ok();
}

void RedisConnection::AnswerCommands() {
  while (!gone_ && !ending_) {
    if (overflowed_) return RefuseRestOfPipeline();
    Status malformed;
    std::vector<RespCommand> commands = TakeCommands(&malformed);
    const bool none = commands.empty();
    size_t input_bytes = reader_.held();
    for (const RespCommand& command : commands) input_bytes += BytesOf(command);
    AdmitInput(input_bytes);
    if (!none && !session_.Answer(std::move(commands), *this, reply_)) break;
    if (!none) AdmitInput(0);
    if (!malformed.ok()) {
      ORRERY_PROBE(runtime_.probes, "redis.malformed");
      ORRERY_LOG(runtime_.log, LogLevel::kWarn, "redis", "{}: {}", stream_.PeerName(), malformed.message());
      const char* const kind = malformed.code() == StatusCode::kBusy ? "OOM The command had no effect: " : "ERR ";
      has_refused_input_ = malformed.code() != StatusCode::kClosed;
      if (has_refused_input_) reply_.Error(kind + std::string(malformed.message()));
      break;
    }
    if (!(none ? Flush() : EndAnswer())) return;
    if (none && !overflowed_ && !ending_ && !Fill()) return;
  }
  // Behind a reply that was cut short, messages would be taken for its missing members.
  if (!holds_messages_) AppendMessages();
  if (SendPart()) stream_.FinishWriting().IgnoreError();  // It may have hung up already.
}

void RedisConnection::End() {
  ending_ = true;
  if (reading_) stream_.Close();
  if (waiting_ == nullptr) return;
  gone_ = true;
  waiting_->NotifyAll();
}

bool RedisConnection::WaitFor(Condition& changed, FunctionRef<bool()> done, Deadline deadline) {
  if (!Flush() || ending_) return false;
  // Reads on while the command waits, to notice when the client hangs up.
  const Task listening = runtime_.domain.Spawn("redis: listen", [this, &changed] {
    if (ReadAhead()) return;
    gone_ = true;
    changed.NotifyAll();
  });
  waiting_ = &changed;
  news_.NotifyAll();
  static_cast<void>(changed.AwaitUntil(deadline, [&] { return gone_ || done(); }));
  waiting_ = nullptr;
  return !gone_;
}

}  // namespace orrery
