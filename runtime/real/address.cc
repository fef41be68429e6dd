#include "runtime/real/address.h"

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/v6_only.hpp>

#include "runtime/base/parse_digits.h"

namespace orrery {

using boost::asio::ip::tcp;

namespace {

/// Somebody else is there; the machine lacks the address, perhaps only while it boots; it is not for us; anything else.
StatusCode ListenCode(const boost::system::error_code& error) {
  if (error == boost::asio::error::address_in_use) return StatusCode::kAlreadyExists;
  if (error == boost::system::errc::address_not_available) return StatusCode::kUnavailable;
  const bool not_ours = error == boost::asio::error::access_denied || error == boost::system::errc::permission_denied;
  return not_ours ? StatusCode::kInvalidArgument : StatusCode::kIoError;
}

}  // namespace

Result<HostPort> ParseAddress(std::string_view address) {
  const auto invalid = [&](const char* why) {
    return Status(StatusCode::kInvalidArgument, "address \"" + std::string(address) + "\": " + why);
  };
  if (address.find("://") != std::string_view::npos) return invalid("expected host:port, without a scheme");
  if (address.find(' ') != std::string_view::npos) return invalid("expected host:port, without spaces");
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return invalid("expected host:port");
  std::string_view host = address.substr(0, colon);
  const std::string_view port = address.substr(colon + 1);
  if (host.size() >= 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return invalid("an IPv6 host stands in brackets");
  }
  if (host.empty()) return invalid("the host is missing");
  const std::optional<uint16_t> number = ParseDigits<uint16_t>(port);
  if (!number) return invalid("the port is a number from 0 to 65535");
  return HostPort{std::string(host), std::to_string(*number)};
}

Result<tcp::endpoint> ParseNumericAddress(std::string_view address) {
  ORRERY_ASSIGN_OR_RETURN(const HostPort parts, ParseAddress(address));
  boost::system::error_code error;
  const auto ip = boost::asio::ip::make_address(parts.host, error);
  if (error) return Status(StatusCode::kNotFound, std::string(address) + " is not numeric");
  return tcp::endpoint(ip, static_cast<uint16_t>(std::stoul(parts.port)));
}

std::vector<boost::asio::ip::address> LookUpBlocking(const std::string& host, boost::system::error_code& error) {
  boost::asio::io_context io;
  std::vector<boost::asio::ip::address> found;
  for (const auto& entry : tcp::resolver(io).resolve(host, "0", error)) {
    const boost::asio::ip::address ip = entry.endpoint().address();
    if (std::ranges::count(found, ip) == 0) found.push_back(ip);
  }
  if (!error && found.empty()) error = boost::asio::error::host_not_found;
  return found;
}

Result<tcp::endpoint> ResolveBlocking(std::string_view address) {
  Result<tcp::endpoint> numeric = ParseNumericAddress(address);
  if (numeric.code() != StatusCode::kNotFound) return numeric;
  ORRERY_ASSIGN_OR_RETURN(const HostPort parts, ParseAddress(address));
  boost::system::error_code error;
  const std::vector<boost::asio::ip::address> found = LookUpBlocking(parts.host, error);
  if (error) {
    // At boot, a name is unknown until the network is up.
    return Status(StatusCode::kUnavailable, "address \"" + std::string(address) + "\": " + error.message());
  }
  return tcp::endpoint(found.front(), static_cast<uint16_t>(std::stoul(parts.port)));
}

std::string ToString(const tcp::endpoint& endpoint) {
  boost::asio::ip::address ip = endpoint.address();
  if (ip.is_v6() && ip.to_v6().is_v4_mapped()) ip = make_address_v4(boost::asio::ip::v4_mapped, ip.to_v6());
  return (ip.is_v6() ? "[" + ip.to_string() + "]" : ip.to_string()) + ":" + std::to_string(endpoint.port());
}

Result<tcp::acceptor> BindAndListen(boost::asio::io_context& io, std::string_view address, bool is_shared) {
  ORRERY_ASSIGN_OR_RETURN(tcp::endpoint endpoint, ResolveBlocking(address));
  tcp::acceptor acceptor(io);
  boost::system::error_code error;
  acceptor.open(endpoint.protocol(), error);
  if (endpoint.address() == boost::asio::ip::address_v6::any()) {
    if (error == boost::asio::error::address_family_not_supported) {
      endpoint.address(boost::asio::ip::address_v4::any());
      acceptor.open(endpoint.protocol(), error);
    } else if (!error) {
      acceptor.set_option(boost::asio::ip::v6_only(false), error);
    }
  }
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  const int on = 1;
  if (!error && is_shared && ::setsockopt(acceptor.native_handle(), SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on)) != 0) {
    error.assign(errno, boost::system::system_category());
  }
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(1024, error);
  if (!error) acceptor.non_blocking(true, error);
  if (error) return Status(ListenCode(error), "listen on " + std::string(address) + ": " + error.message());
  return acceptor;
}

}  // namespace orrery
