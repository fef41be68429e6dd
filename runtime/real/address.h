#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/status.h"

namespace orrery {

/// The parts of "host:port" or "[v6]:port".
struct HostPort {
  std::string host;
  std::string port;  ///< 0..65535 in decimal.
};

/// kInvalidArgument names the address.
Result<HostPort> ParseAddress(std::string_view address);
/// Returns all addresses of `host`, each once, in the C library's order. If there is none, it sets `error`, which is
/// host_not_found only if the name is known not to exist. Blocks, so an event loop uses Resolver instead.
std::vector<boost::asio::ip::address> LookUpBlocking(const std::string& host, boost::system::error_code& error);
/// Looks the host up, which may block (at start-up only). kInvalidArgument or kUnavailable name the address.
Result<boost::asio::ip::tcp::endpoint> ResolveBlocking(std::string_view address);
/// The endpoint if the host is a number; else kNotFound (a name, to be looked up) or kInvalidArgument.
Result<boost::asio::ip::tcp::endpoint> ParseNumericAddress(std::string_view address);
/// An IPv4 peer of a socket for both families is written as IPv4.
std::string ToString(const boost::asio::ip::tcp::endpoint& endpoint);

/// Binds and listens, non-blocking. kAlreadyExists: "listen on 127.0.0.1:80: Address already in use". kUnavailable:
/// the address is not this machine's, or not yet. kInvalidArgument: it needs privileges. kIoError. `is_shared`: as
/// RealOptions::shared_addresses. The host [::] stands for all interfaces of both families, or of IPv4 if the kernel
/// lacks IPv6.
Result<boost::asio::ip::tcp::acceptor> BindAndListen(boost::asio::io_context& io, std::string_view address,
                                                     bool is_shared = false);

}  // namespace orrery
