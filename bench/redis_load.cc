#include "bench/redis_load.h"

#include <fmt/core.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <array>
#include <charconv>
#include <chrono>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/kv/kv_load.h"
#include "runtime/base/random.h"
#include "runtime/real/file_descriptor.h"

namespace orrery::bench {
namespace {

constexpr int kRedisSilenceMillis = 60'000;

/// Whether `reply` is a whole line, or a whole bulk string.
bool IsWholeReply(std::string_view reply) {
  const size_t line_end = reply.find("\r\n");
  if (line_end == std::string_view::npos) return false;
  size_t bytes = 0;
  if (reply.front() != '$' || std::from_chars(&reply[1], &reply[line_end], bytes).ec != std::errc()) return true;
  return reply.size() >= line_end + bytes + 4;
}

class RedisLoad {
 public:
  explicit RedisLoad(const LoadOptions& options)
      : options_(options), value_(options.value_bytes, 'v'), connections_(options.clients) {}

  Result<LoadResult> Run(uint16_t port) {
    for (Connection& connection : connections_) ORRERY_RETURN_IF_ERROR(Connect(connection, port));
    measured_from_ = Steady::now() + Span(options_.warmup_seconds);
    end_ = measured_from_ + Span(options_.seconds);
    for (Connection& connection : connections_) ORRERY_RETURN_IF_ERROR(Send(connection));
    std::vector<epoll_event> events(connections_.size());
    while (under_way_ > 0) {
      const int ready = ::epoll_wait(poll_.get(), events.data(), static_cast<int>(events.size()), kRedisSilenceMillis);
      if (ready <= 0) return Status(StatusCode::kUnavailable, "the Redis server does not answer");
      for (const epoll_event& event : std::span(events).first(static_cast<size_t>(ready))) {
        ORRERY_RETURN_IF_ERROR(Receive(*static_cast<Connection*>(event.data.ptr)));
      }
    }
    return std::move(result_);
  }

 private:
  using Steady = std::chrono::steady_clock;

  /// At most one command is under way.
  struct Connection {
    FileDescriptor socket;
    Steady::time_point sent;
    std::string reply;
  };

  static Steady::duration Span(double seconds) {
    return std::chrono::duration_cast<Steady::duration>(std::chrono::duration<double>(seconds));
  }

  Status Connect(Connection& connection, uint16_t port) {
    connection.socket = FileDescriptor(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int socket = connection.socket.get();
    const sockaddr_in address{
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
    const int on = 1;
    epoll_event event{.events = EPOLLIN, .data = {.ptr = &connection}};
    if (::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
        ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        ::epoll_ctl(poll_.get(), EPOLL_CTL_ADD, socket, &event) != 0) {
      return Status(StatusCode::kUnavailable, fmt::format("cannot connect to port {}", port));
    }
    return Status::Ok();
  }

  Status Send(Connection& connection) {
    const std::string key = cli::BenchKey(random_.Below(options_.keys));
    const std::string command =
        options_.operation == "put"
            ? fmt::format("*3\r\n$3\r\nSET\r\n${}\r\n{}\r\n${}\r\n{}\r\n", key.size(), key, value_.size(), value_)
            : fmt::format("*2\r\n$3\r\nGET\r\n${}\r\n{}\r\n", key.size(), key);
    connection.sent = Steady::now();
    ++under_way_;
    const ssize_t sent = ::send(connection.socket.get(), command.data(), command.size(), MSG_NOSIGNAL);
    return sent == std::ssize(command) ? Status::Ok() : Status(StatusCode::kUnavailable, "a connection was lost");
  }

  Status Receive(Connection& connection) {
    const ssize_t got = ::recv(connection.socket.get(), buffer_.data(), buffer_.size(), 0);
    if (got <= 0) return Status(StatusCode::kUnavailable, "a connection was lost");
    std::string& reply = connection.reply;
    reply.append(buffer_.data(), static_cast<size_t>(got));
    if (!IsWholeReply(reply)) return Status::Ok();
    --under_way_;
    const Steady::time_point now = Steady::now();
    if (reply.starts_with('-') || reply.starts_with("$-1")) {
      if (result_.errors++ == 0) result_.first_error = reply.substr(0, reply.find('\r'));
    } else {
      result_.ended.Add(now - measured_from_);
      if (connection.sent >= measured_from_) result_.latencies.Add(now - connection.sent);
    }
    reply.clear();
    return now < end_ ? Send(connection) : Status::Ok();
  }

  const LoadOptions options_;
  const std::string value_;
  const FileDescriptor poll_{::epoll_create1(EPOLL_CLOEXEC)};
  std::vector<Connection> connections_;
  /// By the clock, or a run would ask for the keys that the one before it has left in the caches.
  Random random_{static_cast<uint64_t>(Steady::now().time_since_epoch().count())};
  std::array<char, 16384> buffer_{};
  size_t under_way_ = 0;
  Steady::time_point measured_from_;
  Steady::time_point end_;
  LoadResult result_{.seconds = options_.seconds, .ended = cli::SecondCounts(options_.seconds)};
};

}  // namespace

Result<LoadResult> LoadRedis(uint16_t port, const LoadOptions& options) {
  if (options.rate > 0) return Status(StatusCode::kInvalidArgument, "the target redis takes no --rate");
  return RedisLoad(options).Run(port);
}

}  // namespace orrery::bench
