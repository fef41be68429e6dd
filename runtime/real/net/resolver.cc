#include "runtime/real/net/resolver.h"

#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "runtime/real/address.h"

namespace orrery {

/// Carries results from the threads to the loop, which they may outlive.
struct Resolver::Mailbox {
  void Post(const std::string& host, boost::system::error_code error, std::vector<boost::asio::ip::address> found) {
    const std::lock_guard lock(mutex);
    if (owner == nullptr) return;
    boost::asio::post(owner->get_io_context(),
                      [to = owner, host, error, found = std::move(found)] { to->Finish(host, error, found); });
  }

  std::mutex mutex;
  Resolver* owner = nullptr;  ///< Null once the loop has shut down.
};

Resolver::Resolver(boost::asio::io_context& io) : service(io), mailbox_(std::make_shared<Mailbox>()) {
  mailbox_->owner = this;
}

void Resolver::shutdown() {
  const std::lock_guard lock(mailbox_->mutex);
  mailbox_->owner = nullptr;
}

Resolver::Request Resolver::Start(const std::string& host, Done done) {
  Request request = std::make_shared<Done>(std::move(done));
  const auto [lookup, is_new] = waiting_.try_emplace(host);
  std::erase_if(lookup->second, [](const auto& earlier) { return earlier.expired(); });
  lookup->second.emplace_back(request);
  if (is_new) Launch(host);
  return request;
}

void Resolver::Launch(const std::string& host) {
  try {
    std::thread([mailbox = mailbox_, host] {
      boost::system::error_code error;
      std::vector<boost::asio::ip::address> found = LookUpBlocking(host, error);
      mailbox->Post(host, error, std::move(found));
    }).detach();
  } catch (const std::system_error&) {
    mailbox_->Post(host, boost::asio::error::try_again, {});
  }
}

void Resolver::Finish(const std::string& host, const boost::system::error_code& error,
                      const std::vector<boost::asio::ip::address>& found) {
  const auto lookup = waiting_.extract(host);
  for (const std::weak_ptr<Done>& each : lookup.mapped()) {
    if (const Request request = each.lock()) (*request)(error, found);
  }
}

}  // namespace orrery
