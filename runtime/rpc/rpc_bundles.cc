#include "runtime/rpc/rpc_bundles.h"

#include <utility>

#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

/// A larger frame gains nothing from company, and must count at once towards the limits of the network's queues.
constexpr size_t kBundledFrameBytesMax = size_t{16} << 10;
constexpr size_t kBundleBytesMax = size_t{128} << 10;
constexpr TunableSize kFramesPerBundle("size.rpc.bundle_frames", kRpcBundleFramesMax);

}  // namespace

RpcBundles::RpcBundles(Domain& domain, Network& network, Probes& probes, OnBundled on_bundled)
    : network_(network), probes_(probes), on_bundled_(std::move(on_bundled)), sender_(domain, "rpc bundles", 1) {}

void RpcBundles::Add(const Key& key, Bytes frame) {
  if (frame.size() > kBundledFrameBytesMax) {
    if (const auto earlier = open_.find(key); earlier != open_.end()) Send(earlier);
    return network_.Send(key.to, Channel::kRpc, std::move(frame));
  }
  const Open::iterator bundle = open_.try_emplace(key).first;
  Collected& collected = bundle->second;
  collected.bytes += frame.size();
  collected.frames.push_back(std::move(frame));
  if (collected.bytes >= kBundleBytesMax || kFramesPerBundle.ReachedBy(collected.frames.size())) return Send(bundle);
  // A new fiber runs after those that are ready now.
  if (!sender_.full() && !sender_.TrySpawn("send", [this] { Flush(); })) Flush();
}

void RpcBundles::Flush() {
  while (!open_.empty()) Send(open_.begin());
}

void RpcBundles::Drop(Endpoint peer) {
  std::erase_if(open_, [peer](const auto& bundle) { return bundle.first.to == peer; });
}

void RpcBundles::Send(Open::iterator bundle) {
  const Open::node_type sent = open_.extract(bundle);
  const Key& key = sent.key();
  std::vector<Bytes>& frames = sent.mapped().frames;
  if (frames.size() == 1) return network_.Send(key.to, Channel::kRpc, std::move(frames.front()));
  Bytes message = EncodeRpcBundle(key.kind, key.nonce, frames);
  if (key.kind == RpcFrameKind::kRequest) {
    ORRERY_PROBE(probes_, "rpc.bundle.requests");
    on_bundled_(std::move(frames));
  } else {
    ORRERY_PROBE(probes_, "rpc.bundle.responses");
  }
  network_.Send(key.to, Channel::kRpc, std::move(message));
}

}  // namespace orrery
