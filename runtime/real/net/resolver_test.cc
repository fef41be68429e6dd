#include "runtime/real/net/resolver.h"

#include <dlfcn.h>
#include <doctest/doctest.h>
#include <netdb.h>

#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <semaphore>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/clock.h"
#include "runtime/real/address.h"
#include "runtime/real/real_process.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace {

std::atomic<int> held_lookups = 0;
std::counting_semaphore<> released(0);

}  // namespace

// Replaces the C library's function in this program. A name that begins with "held" is answered only once the test
// releases it, and one that begins with "silent" never is.
// NOLINTNEXTLINE(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* /*hints*/, addrinfo** result) {
  const std::string_view host = name;
  if (host == "unknown.test") return EAI_NONAME;
  if (host == "failing.test") return EAI_AGAIN;
  if (host.starts_with("silent")) std::binary_semaphore(0).acquire();
  if (host.starts_with("held")) {
    ++held_lookups;
    released.acquire();
  }
  const auto original = reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  hints.ai_socktype = SOCK_STREAM;
  for (const char* each : {"127.0.0.1", "::1", "127.0.0.1"}) {
    if (const int error = original(each, service, &hints, result); error != 0) return error;
    result = &(*result)->ai_next;
  }
  return 0;
}

namespace orrery {
namespace {

Deadline In(Runtime& runtime, Duration span) {
  return Deadline::After(runtime.clock.Now(), span);
}

TEST_CASE("Resolver: requests for one name share a lookup, and a cancelled one gets no answer") {
  boost::asio::io_context io;
  const auto work = boost::asio::make_work_guard(io);
  Resolver& resolver = boost::asio::use_service<Resolver>(io);
  int answers = 0;
  const auto count = [&](const auto& /*error*/, const auto& /*found*/) { ++answers; };
  std::vector<Resolver::Request> requests;
  requests.reserve(3);
  for (int i = 0; i < 3; ++i) requests.push_back(resolver.Start("held.test", count));
  requests.front() = nullptr;
  released.release();
  io.run_one();
  CHECK(answers == 2);
  CHECK(held_lookups == 1);
}

TEST_CASE("Resolver: a silent name delays neither another name nor the end of the process") {
  boost::asio::io_context io;
  const auto acceptor = BindAndListen(io, "127.0.0.1:0").value();
  const std::string address = "store.test:" + std::to_string(acceptor.local_endpoint().port());
  const auto process = RealProcess::Create({.cluster = ClusterId(1), .node = NodeId(1)}).value();
  const Status status = process->RunFiber([&](Runtime& runtime) {
    CHECK(runtime.streams.Connect("silent.test:1", In(runtime, milliseconds(1))).code() == StatusCode::kTimeout);
    CHECK(process->Resolve("silent.test:1", In(runtime, milliseconds(1))).code() == StatusCode::kUnavailable);
    return runtime.streams.Connect(address, Deadline::Never()).status();
  });
  CHECK(status.ToString() == "OK");
}

TEST_CASE("Resolver: gives each address once, and tells an unknown name from a failing name server") {
  const auto process = RealProcess::Create({.cluster = ClusterId(1), .node = NodeId(1)}).value();
  const Status status = process->RunFiber([&](Runtime&) {
    const auto resolve = [&](const std::string& address) { return process->Resolve(address, Deadline::Never()); };
    CHECK(resolve("store.test:7").value() == std::vector<std::string>{"127.0.0.1:7", "[::1]:7"});
    CHECK(resolve("127.0.0.9:7").value() == std::vector<std::string>{"127.0.0.9:7"});
    CHECK(resolve("unknown.test:7").code() == StatusCode::kNotFound);
    CHECK(resolve("failing.test:7").code() == StatusCode::kUnavailable);
    CHECK(resolve("no port").code() == StatusCode::kInvalidArgument);
    return Status::Ok();
  });
  CHECK(status.ok());
}

}  // namespace
}  // namespace orrery
