#include "runtime/real/net/dialer.h"

#include <algorithm>
#include <boost/asio/execution/context.hpp>
#include <boost/asio/query.hpp>
#include <utility>

#include "runtime/base/time.h"

namespace orrery {
namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

constexpr Duration kDialStagger = milliseconds(250);

/// Keeps the resolver's order within each family.
void AlternateFamilies(std::vector<tcp::endpoint>& endpoints) {
  for (auto at = endpoints.begin(); at != endpoints.end(); ++at) {
    const auto other =
        std::find_if(at, endpoints.end(), [&](const auto& next) { return next.protocol() != at->protocol(); });
    if (other == endpoints.end()) return;
    std::rotate(at + 1, other, other + 1);
  }
}

}  // namespace

Dialer::Dialer(const boost::asio::any_io_executor& executor, Done done)
    : io_(static_cast<boost::asio::io_context&>(boost::asio::query(executor, boost::asio::execution::context))),
      stagger_(executor),
      done_(std::move(done)) {}

void Dialer::Start(const HostPort& address) {
  const auto port = static_cast<uint16_t>(std::stoul(address.port));
  error_code not_numeric;
  const auto ip = boost::asio::ip::make_address(address.host, not_numeric);
  if (!not_numeric) {
    endpoints_.emplace_back(ip, port);
    return TryNext();
  }
  lookup_ = boost::asio::use_service<Resolver>(io_).Start(
      address.host, [weak = weak_from_this(), port](const error_code& error, const auto& found) {
        if (const auto self = weak.lock()) self->OnResolved(error, found, port);
      });
}

void Dialer::OnResolved(const error_code& error, const std::vector<boost::asio::ip::address>& found, uint16_t port) {
  if (error) return Finish(error, tcp::socket(io_));
  for (const boost::asio::ip::address& ip : found) endpoints_.emplace_back(ip, port);
  AlternateFamilies(endpoints_);
  TryNext();
}

void Dialer::TryNext() {
  const size_t index = attempts_.size();
  if (!done_ || index == endpoints_.size()) return;
  tcp::socket& socket = attempts_.emplace_back(io_);
  socket.async_connect(endpoints_[index], [self = shared_from_this(), index](const error_code& error) {
    self->OnAttemptEnded(index, error);
  });
  if (attempts_.size() == endpoints_.size()) return;
  stagger_.expires_after(kDialStagger);
  stagger_.async_wait([self = shared_from_this()](const error_code& cancelled) {
    if (!cancelled) self->TryNext();
  });
}

void Dialer::OnAttemptEnded(size_t index, const error_code& error) {
  if (!done_) return;
  if (error) ++failures_;
  if (!error || failures_ == endpoints_.size()) return Finish(error, std::move(attempts_[index]));
  TryNext();
}

void Dialer::Finish(const error_code& error, tcp::socket socket) {
  const Done done = std::exchange(done_, nullptr);
  Cancel();
  done(error, std::move(socket));
}

void Dialer::Cancel() {
  done_ = nullptr;
  lookup_ = nullptr;
  stagger_.cancel();
  attempts_.clear();
}

}  // namespace orrery
