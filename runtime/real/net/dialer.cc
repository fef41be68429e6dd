#include "runtime/real/net/dialer.h"

#include <algorithm>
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
    : resolver_(executor), stagger_(executor), done_(std::move(done)) {}

void Dialer::Start(const HostPort& address) {
  error_code not_numeric;
  const auto ip = boost::asio::ip::make_address(address.host, not_numeric);
  if (!not_numeric) {
    endpoints_.emplace_back(ip, static_cast<uint16_t>(std::stoul(address.port)));
    return TryNext();
  }
  resolver_.async_resolve(
      address.host, address.port,
      [self = shared_from_this()](const error_code& error, const auto& found) { self->OnResolved(error, found); });
}

void Dialer::OnResolved(const error_code& error, const tcp::resolver::results_type& found) {
  if (!done_) return;
  if (error || found.empty()) {
    return Finish(error ? error : boost::asio::error::host_not_found, tcp::socket(resolver_.get_executor()));
  }
  for (const auto& entry : found) endpoints_.push_back(entry.endpoint());
  AlternateFamilies(endpoints_);
  TryNext();
}

void Dialer::TryNext() {
  const size_t index = attempts_.size();
  if (!done_ || index == endpoints_.size()) return;
  tcp::socket& socket = attempts_.emplace_back(resolver_.get_executor());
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
  resolver_.cancel();
  stagger_.cancel();
  attempts_.clear();
}

}  // namespace orrery
