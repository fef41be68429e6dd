#include <dlfcn.h>
#include <doctest/doctest.h>
#include <netdb.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/network.h"
#include "runtime/real/real_process.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

// Replaces the C library's function in this program: every name has the addresses 127.0.0.3, 127.0.0.2 and 127.0.0.1.
// NOLINTNEXTLINE(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" int getaddrinfo(const char* /*name*/, const char* service, const addrinfo* /*hints*/, addrinfo** result) {
  const auto original = reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  hints.ai_socktype = SOCK_STREAM;
  for (const char* host : {"127.0.0.3", "127.0.0.2", "127.0.0.1"}) {
    if (const int error = original(host, service, &hints, result); error != 0) return error;
    result = &(*result)->ai_next;
  }
  return 0;
}

namespace orrery {
namespace {

using boost::asio::ip::make_address;
using boost::asio::ip::tcp;

/// One port on the three addresses. Each refuses connections until it listens.
struct ThreeAddresses {
  ThreeAddresses() {
    last.bind({make_address("127.0.0.1"), 0});
    const uint16_t port = last.local_endpoint().port();
    second.bind({make_address("127.0.0.2"), port});
    first.bind({make_address("127.0.0.3"), port});
    name = "store.test:" + std::to_string(port);
  }
  /// The kernel drops requests to connect while the backlog is full.
  void SilenceSecond() {
    second.listen(0);
    filler.connect(second.local_endpoint());
  }
  Status Run(const std::function<Status(Runtime&, Deadline)>& body) const {
    RealOptions options{.cluster = ClusterId(1), .node = NodeId(1)};
    options.addresses[NodeId(2)] = name;
    options.network.connect_timeout = seconds(20);
    ORRERY_ASSIGN_OR_RETURN(const auto process, RealProcess::Create(options));
    return process->RunFiber(
        [&](Runtime& runtime) { return body(runtime, Deadline::After(runtime.clock.Now(), seconds(20))); });
  }

  boost::asio::io_context io;
  tcp::acceptor first{io, tcp::v4()};
  tcp::acceptor second{io, tcp::v4()};
  tcp::acceptor last{io, tcp::v4()};
  tcp::socket filler{io};
  std::string name;
};

TEST_CASE("Dialer: a stream passes over addresses that refuse or stay silent") {
  ThreeAddresses host;
  const auto connect = [&](Runtime& runtime, Deadline deadline) {
    return runtime.streams.Connect(host.name, deadline).status();
  };
  CHECK(host.Run(connect).code() == StatusCode::kUnavailable);
  host.SilenceSecond();
  host.last.listen();
  CHECK(host.Run(connect).ToString() == "OK");
}

TEST_CASE("Dialer: a connection between nodes passes over addresses that refuse or stay silent") {
  ThreeAddresses host;
  host.SilenceSecond();
  host.last.listen();
  host.last.non_blocking(true);
  const Status reached = host.Run([&](Runtime& runtime, Deadline deadline) {
    runtime.network.Send(Endpoint{NodeId(2)}, Channel::kRpc, "hello");
    while (!deadline.PassedAt(runtime.clock.Now())) {
      boost::system::error_code error;
      if (host.last.accept(error).is_open()) return Status::Ok();
      runtime.scheduler.SleepFor(milliseconds(10));
    }
    return Status(StatusCode::kTimeout, "the last address was not tried");
  });
  CHECK(reached.ToString() == "OK");
}

}  // namespace
}  // namespace orrery
