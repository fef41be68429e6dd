#pragma once

#include <map>
#include <string>

#include "runtime/fiber/test_loop.h"
#include "runtime/rpc/fake_network.h"
#include "runtime/rpc/rpc_transport.h"

namespace orrery {

/// For tests: the transports of a caller and a service on one loop, and the network between them. A fixture that
/// derives from it kills `loop.domain` in its own destructor, while the fibers' objects still exist.
struct TestTransports {
  static constexpr Endpoint kCaller{NodeId(1), 0};
  static constexpr Endpoint kService{NodeId(2), 0};

  struct CountingProbes final : Probes {
    void Hit(const char* name) override { ++hits[name]; }
    bool Buggify(const char* /*name*/, double /*probability*/) override { return false; }
    std::map<std::string, int> hits;
  };

  RpcEnvironment EnvironmentOf(Endpoint endpoint) {
    return {loop.scheduler, loop.domain, net.PortOf(endpoint), probes, Random(endpoint.node.value())};
  }
  Deadline In(Duration span) const { return Deadline::After(loop.now, span); }

  TestLoop loop;
  FakeNetwork net;
  CountingProbes probes;
  RpcTransport caller{EnvironmentOf(kCaller)};
  RpcTransport service{EnvironmentOf(kService)};
};

}  // namespace orrery
