#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "runtime/base/probe.h"
#include "runtime/fiber/task_group.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_frame.h"

namespace orrery {

/// Collects the frames that one turn of the event loop has for a peer, and sends them as one bundle (rpc_frame.h). A
/// frame waits only for the fibers that are ready to run, and one that finds no company is sent as it is. Nothing
/// suspends.
class RpcBundles {
 public:
  /// The frames of one bundle agree in all of these.
  struct Key {
    Endpoint to;
    RpcFrameKind kind = RpcFrameKind::kRequest;
    uint64_t nonce = 0;
    RpcMethod method = {};  ///< Only for requests.
    auto operator<=>(const Key&) const = default;
  };

  /// Receives the frames of each bundle of requests, just before that bundle is sent.
  using OnBundled = std::function<void(std::vector<Bytes> frames)>;

  /// The references outlive it.
  RpcBundles(Domain& domain, Network& network, Probes& probes, OnBundled on_bundled);

  /// Sends `frame` within this turn, after the earlier frames of the same key.
  void Add(const Key& key, Bytes frame);
  /// Sends at once all that has been collected.
  void Flush();
  /// Discards what has been collected for `peer`.
  void Drop(Endpoint peer);

 private:
  struct Collected {
    std::vector<Bytes> frames;
    size_t bytes = 0;
  };
  using Open = std::map<Key, Collected>;

  void Send(Open::iterator bundle);

  Network& network_;
  Probes& probes_;
  OnBundled on_bundled_;
  Open open_;
  TaskGroup sender_;  ///< Has its one fiber while a flush is due.
};

}  // namespace orrery
