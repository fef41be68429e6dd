#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <map>
#include <set>
#include <string>

#include "runtime/stream.h"

namespace orrery {

/// Streams on TCP: each call tries the system call first and waits for readiness only when it must.
class RealStreamTransport final : public StreamTransport {
 public:
  /// Once `ended` is true every call fails with kClosed. Both outlive the streams.
  /// `listen_instead`, `shared_addresses`: as in RealOptions.
  RealStreamTransport(boost::asio::io_context& io, const std::atomic<bool>& ended,
                      std::map<std::string, std::string, std::less<>> listen_instead = {},
                      std::set<std::string, std::less<>> shared_addresses = {})
      : io_(io),
        ended_(ended),
        listen_instead_(std::move(listen_instead)),
        shared_addresses_(std::move(shared_addresses)) {}

  Result<std::unique_ptr<StreamListener>> Listen(std::string_view address) override;
  /// A host that is a name is looked up first, without blocking the loop.
  Result<std::unique_ptr<Stream>> Connect(std::string_view address, Deadline deadline) override;

 private:
  boost::asio::io_context& io_;
  const std::atomic<bool>& ended_;
  std::map<std::string, std::string, std::less<>> listen_instead_;
  std::set<std::string, std::less<>> shared_addresses_;
};

}  // namespace orrery
