#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "runtime/real/address.h"
#include "runtime/real/net/resolver.h"

namespace orrery {

/// Connects to whichever address of a host answers first. Attempts alternate between IPv6 and IPv4; the next one starts
/// when one fails or has been silent for 250 ms. Held by shared_ptr; used once, on the loop's thread; never suspends.
class Dialer : public std::enable_shared_from_this<Dialer> {
 public:
  /// Receives the connected socket, or the error of the lookup or of the last attempt.
  using Done = std::function<void(const boost::system::error_code&, boost::asio::ip::tcp::socket)>;

  /// Requires: `executor` is that of an io_context.
  Dialer(const boost::asio::any_io_executor& executor, Done done);

  /// `done` is called later, from an I/O handler. There is no timeout: the caller cancels.
  void Start(const HostPort& address);
  /// Closes all attempts and drops `done` without calling it. Idempotent.
  void Cancel();

 private:
  void OnResolved(const boost::system::error_code& error, const std::vector<boost::asio::ip::address>& found,
                  uint16_t port);
  void TryNext();
  void OnAttemptEnded(size_t index, const boost::system::error_code& error);
  void Finish(const boost::system::error_code& error, boost::asio::ip::tcp::socket socket);

  boost::asio::io_context& io_;
  Resolver::Request lookup_;
  boost::asio::steady_timer stagger_;
  Done done_;  ///< Empty once finished or cancelled.
  std::vector<boost::asio::ip::tcp::endpoint> endpoints_;
  std::deque<boost::asio::ip::tcp::socket> attempts_;  ///< One for each endpoint tried so far.
  size_t failures_ = 0;
};

}  // namespace orrery
