#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/time.h"

namespace orrery {

class Clock;
class RedisVisitLog;
class Stream;
struct Runtime;

/// A command, and several.
using RedisWords = std::vector<Bytes>;
using RedisCommands = std::vector<RedisWords>;

/// Appends a command as it travels: an array of strings.
void AppendCommand(const RedisWords& words, Bytes& out);

/// What a server of Redis' protocol has said.
struct RedisAnswer {
  enum class Kind : uint8_t { kText, kError, kNumber, kNothing, kList };
  Kind kind = Kind::kNothing;
  Bytes text = {};
  int64_t number = 0;
  std::vector<RedisAnswer> parts = {};

  bool operator==(const RedisAnswer&) const = default;
  bool Is(std::string_view words) const { return kind == Kind::kText && text == words; }
  /// Of an error: as of RedisVisit::Ask.
  Status Outcome() const;
  /// "OK", "3", "nil", "[a b]".
  std::string ToString() const;
};

/// One connection of a client to a server of Redis' protocol (RESP2 or RESP3), as plain as can be. Functions with a
/// deadline suspend.
class RedisVisit {
 public:
  /// kUnavailable, kTimeout: nobody is there.
  static Result<RedisVisit> Open(Runtime& runtime, const std::string& address, Deadline deadline);
  ~RedisVisit();
  RedisVisit(RedisVisit&&) noexcept;

  /// Sends a command and waits for its answer. kUnknownOutcome: there was none, or one that says so. kTimeout: it
  /// certainly had no effect. kCorruption: an error that no command of a workload should meet, or no answer at all.
  Result<RedisAnswer> Ask(const std::vector<Bytes>& words, Deadline deadline);
  /// The halves of that, for pipelines. Errors that the server tells are answers here.
  Status Send(const RedisCommands& commands, Deadline deadline);
  Result<RedisAnswer> TakeAnswer(Deadline deadline);

  /// AUTH with this password, unless it is empty, precedes the first commands in their pipeline. A refusal is
  /// kCorruption.
  void set_password(Bytes password) { password_ = std::move(password); }
  /// Returns the password that has not been sent yet, and leaves authentication to the caller.
  Bytes TakePassword() { return std::exchange(password_, {}); }
  /// `lost` is told when a reply will not come, and how long it was waited for. It must not suspend.
  using LostReply = std::function<void(const Status& why, Duration waited)>;
  void OnLostReply(Clock& clock, LostReply lost);
  /// `seen` gets the text of every error reply, also of one inside a list. It must not suspend.
  void OnError(std::function<void(const Bytes& text)> seen) { error_seen_ = std::move(seen); }
  const std::string& address() const { return address_; }

  /// Requires: `bytes` start with a whole reply.
  static RedisAnswer Parse(Bytes bytes);

 private:
  RedisVisit(std::unique_ptr<Stream> stream, std::string address);
  Result<RedisAnswer> TakeValue(Deadline deadline);
  Status Fill(Deadline deadline);
  Result<Bytes> TakeLine(Deadline deadline);

  std::unique_ptr<Stream> stream_;
  std::string address_;
  Bytes received_;
  Bytes password_;
  bool awaits_auth_ = false;
  Clock* clock_ = nullptr;
  LostReply lost_;
  std::function<void(const Bytes&)> error_seen_;
  std::unique_ptr<RedisVisitLog> log_;  ///< Null unless the log level is debug.
};

}  // namespace orrery
