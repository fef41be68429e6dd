#include "faults/serve/loopback.h"

#include <arpa/inet.h>
#include <fmt/core.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "faults/capsule/files.h"

namespace orrery::faults {
namespace {

/// Credit is reported in large amounts, which keeps recordings small.
constexpr uint64_t kCreditBytesMin = kServeWindowBytes / 4;

template <class Value>
void SetSocketOption(const FileDescriptor& socket, int level, int name, Value value) {
  setsockopt(socket.get(), level, name, &value, sizeof(value));
}

bool MayRetry(int error) {
  return error == EAGAIN || error == EINTR;
}

}  // namespace

Result<Loopback> Loopback::Listen(size_t count, uint16_t first_port) {
  if (first_port + count - 1 > UINT16_MAX) {
    return Status(StatusCode::kInvalidArgument,
                  fmt::format("--port {} is too high: the cluster needs {} consecutive ports", first_port, count));
  }
  Loopback loopback;
  for (size_t i = 0; i < count; ++i) {
    const auto port = static_cast<uint16_t>(first_port == 0 ? 0 : first_port + i);
    FileDescriptor listener(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!listener.valid()) return SystemError("cannot create a socket", errno);
    if (port != 0) SetSocketOption(listener, SOL_SOCKET, SO_REUSEADDR, 1);
    sockaddr_in address{.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof(address);
    if (bind(listener.get(), generic, size) != 0 || listen(listener.get(), SOMAXCONN) != 0 ||
        getsockname(listener.get(), generic, &size) != 0) {
      const int error = errno;
      if (error != EADDRINUSE || port == 0)
        return SystemError(fmt::format("cannot listen on 127.0.0.1:{}", port), error);
      return Status(StatusCode::kAlreadyExists,
                    fmt::format("port {} is in use; the cluster needs {} to {}, or any free ones without --port", port,
                                first_port, first_port + count - 1));
    }
    loopback.ports_.push_back(ntohs(address.sin_port));
    loopback.listeners_.push_back(std::move(listener));
  }
  return loopback;
}

void Loopback::Deliver(const ClusterOutput& output) {
  const auto found = connections_.find(output.connection);
  if (found == connections_.end()) return;
  Connection& connection = found->second;
  switch (output.kind) {
    case ClusterOutput::Kind::kBytes: connection.output += output.bytes; break;
    case ClusterOutput::Kind::kDrained: connection.input_in_flight -= output.amount; break;
    case ClusterOutput::Kind::kClose: connection.output_ends = true; break;
    case ClusterOutput::Kind::kReset:
      send(connection.socket.get(), connection.output.data(), connection.output.size(), MSG_NOSIGNAL);
      SetSocketOption(connection.socket, SOL_SOCKET, SO_LINGER, linger{.l_onoff = 1, .l_linger = 0});
      connections_.erase(found);
      break;
  }
}

void Loopback::Poll(std::vector<ProgramInput>& input) {
  polled_.clear();
  for (const FileDescriptor& listener : listeners_) polled_.push_back({.fd = listener.get(), .events = POLLIN});
  for (const auto& [id, connection] : connections_)
    polled_.push_back({.fd = connection.socket.get(), .events = POLLIN});
  poll(polled_.data(), polled_.size(), 0);  // After an error nothing is ready, and the next tick tries again.
  size_t index = listeners_.size();
  for (auto entry = connections_.begin(); entry != connections_.end(); ++index) {
    auto& [id, connection] = *entry;
    const bool alive = Write(id, connection, input) && (polled_[index].revents == 0 || Read(id, connection, input));
    if (!alive) input.push_back({.kind = ProgramInput::Kind::kReset, .connection = id});
    const bool done = !alive || (connection.input_ended && connection.output_ended);
    entry = done ? connections_.erase(entry) : std::next(entry);
  }
  for (size_t i = 0; i < listeners_.size(); ++i) {
    if (polled_[i].revents != 0) Accept(i, input);
  }
}

void Loopback::Close() {
  listeners_.clear();
  connections_.clear();
}

void Loopback::Accept(size_t endpoint, std::vector<ProgramInput>& input) {
  FileDescriptor socket(accept4(listeners_[endpoint].get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
  if (!socket.valid()) {
    if (errno == EMFILE && !std::exchange(warned_of_accept_, true)) {
      fmt::print(stderr, "orrery-sim: out of file descriptors, so new connections wait; raise `ulimit -n`\n");
    }
    return;
  }
  SetSocketOption(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  connections_.emplace(++accepted_, Connection{.socket = std::move(socket)});
  input.push_back({.kind = ProgramInput::Kind::kOpen, .connection = accepted_, .amount = endpoint});
}

bool Loopback::Write(uint64_t id, Connection& connection, std::vector<ProgramInput>& input) {
  if (!connection.output.empty()) {
    const ssize_t put = send(connection.socket.get(), connection.output.data(), connection.output.size(), MSG_NOSIGNAL);
    if (put < 0) return MayRetry(errno);
    connection.output.erase(0, static_cast<size_t>(put));
    connection.credit += static_cast<uint64_t>(put);
  }
  if (connection.credit >= kCreditBytesMin) {
    input.push_back({.kind = ProgramInput::Kind::kCredit, .connection = id, .amount = connection.credit});
    connection.credit = 0;
  }
  if (connection.output_ends && connection.output.empty() && !std::exchange(connection.output_ended, true)) {
    shutdown(connection.socket.get(), SHUT_WR);
  }
  return true;
}

bool Loopback::Read(uint64_t id, Connection& connection, std::vector<ProgramInput>& input) {
  if (connection.input_ended || connection.input_in_flight >= kServeWindowBytes) return true;
  const ssize_t got = recv(connection.socket.get(), buffer_.data(), buffer_.size(), 0);
  if (got < 0) return MayRetry(errno);
  connection.input_ended = got == 0;
  connection.input_in_flight += static_cast<uint64_t>(got);
  input.push_back({.kind = got == 0 ? ProgramInput::Kind::kHalfClose : ProgramInput::Kind::kBytes,
                   .connection = id,
                   .bytes = buffer_.substr(0, static_cast<size_t>(got))});
  return true;
}

}  // namespace orrery::faults
