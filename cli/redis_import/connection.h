#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

struct redisContext;
struct ssl_st;

namespace orrery::redis_import {

using Command = std::vector<Bytes>;

/// A RESP2 reply. A number is held as its digits.
struct Reply {
  Bytes text = {};
  std::vector<Reply> parts = {};
  bool error = false;
  bool null = false;

  bool operator==(const Reply&) const = default;
  /// A null reply if there is no such part.
  const Reply& operator[](size_t index) const;
  /// The part after `name`, among alternating names and values; a null reply if there is none.
  const Reply& Field(ByteView name) const;
  /// 0 if it is no number.
  int64_t Number() const;
  /// An error after which the command may be sent again, as it had no effect.
  bool IsTransient() const;
};

/// The addresses, credentials and timeout for connecting to one Redis server or cluster.
struct Endpoint {
  std::vector<std::string> addresses;  ///< host:port, or the absolute path of a Unix socket. Tried in turn.
  std::string user;
  std::string password;
  bool tls = false;
  std::string ca_file;  ///< Empty: the system's authorities.
  std::string certificate_file;
  std::string key_file;
  int timeout_seconds = 60;  ///< For each reply, and for all retries of a request.
};

/// Paces the retries of one request, and ends them at a timeout.
class Retries {
 public:
  explicit Retries(int timeout_seconds) : timeout_(timeout_seconds) {}
  /// Sleeps briefly. False once the timeout has passed since the first call.
  bool Again();

 private:
  std::chrono::seconds timeout_;
  std::chrono::steady_clock::time_point first_ = {};
};

/// A blocking connection to one database, for one thread. It connects when it is used. Errors: kUnavailable if the
/// connection failed, kWrongTarget if the server refused it, kInvalidArgument for unusable TLS files.
class Connection {
 public:
  /// `endpoint` outlives it.
  Connection(const Endpoint& endpoint, int64_t database) : endpoint_(endpoint), database_(database) {}

  /// Pipelines the commands once, and returns one reply for each. After kUnavailable any of them may have run.
  Result<std::vector<Reply>> Exchange(const std::vector<Command>& commands);
  /// Likewise for commands that may run twice: retries after lost connections and transient errors.
  Result<std::vector<Reply>> Repeatable(const std::vector<Command>& commands);
  /// One repeatable command. An error reply is kWrongTarget.
  Result<Reply> Call(const Command& command);
  const Endpoint& endpoint() const { return endpoint_; }

 private:
  Status Connect();
  Status StartTls(const std::string& host);
  Result<std::vector<Reply>> RoundTrip(const std::vector<Command>& commands);
  const std::string& address() const { return endpoint_.addresses[failures_ % endpoint_.addresses.size()]; }

  const Endpoint& endpoint_;
  int64_t database_;
  size_t failures_ = 0;
  std::shared_ptr<redisContext> context_;
  std::shared_ptr<ssl_st> tls_;
};

}  // namespace orrery::redis_import
