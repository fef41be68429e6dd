#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace orrery {

/// Looks up host names for one event loop: get it with boost::asio::use_service<Resolver>(io).
///
/// The C library's lookup blocks and cannot be cancelled. So each name gets a thread of its own, and a silent name
/// delays no other. At most one lookup of a name is under way, and later requests share its result. The end of the loop
/// waits for no thread. Use it on the loop's thread. Nothing here suspends.
class Resolver final : public boost::asio::io_context::service {
 public:
  /// Receives all addresses of the name, in the C library's order, or an error of LookUpBlocking.
  using Done = std::function<void(const boost::system::error_code&, const std::vector<boost::asio::ip::address>&)>;
  /// Destroying a request cancels it.
  using Request = std::shared_ptr<Done>;

  /// Asio finds the service by the address of this member.
  static inline boost::asio::io_context::id id;

  explicit Resolver(boost::asio::io_context& io);

  /// Calls `done` later from an I/O handler, unless the result was destroyed. There is no timeout.
  [[nodiscard]] Request Start(const std::string& host, Done done);

 private:
  struct Mailbox;

  void shutdown() override;
  void Launch(const std::string& host);
  void Finish(const std::string& host, const boost::system::error_code& error,
              const std::vector<boost::asio::ip::address>& found);

  std::shared_ptr<Mailbox> mailbox_;
  std::map<std::string, std::vector<std::weak_ptr<Done>>> waiting_;  ///< The requests of each lookup under way.
};

}  // namespace orrery
