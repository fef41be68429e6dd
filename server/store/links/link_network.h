#pragma once

#include <array>
#include <functional>
#include <set>

#include "runtime/fiber/timer.h"
#include "runtime/network.h"
#include "runtime/runtime.h"
#include "server/store/links/link_table.h"

namespace orrery {

/// A store's network: it measures the links to the other stores, and sends all channels through a third store while a
/// link is broken or very slow (docs/internals/architecture.md, "Broken links"). A change of route ends the connection
/// epoch. A relay may lose single messages without notice, which every channel tolerates. Owned by the node. Nothing
/// here suspends.
///
/// Its own frames travel on Channel::kSnapshot, which needs a store's certificate, and on which earlier releases drop
/// what they cannot read:
///
///   heartbeat := 0xF0 sent_at:fixed64 clusterpb.LinkHeartbeat       sent_at: nanoseconds on the sender's clock
///   echo      := 0xF1 sent_at:fixed64                               answers a heartbeat that came directly
///   relayed   := 0xF2 from:varint to:varint channel:u8 message
class LinkNetwork final : public Network, private Receiver {
 public:
  /// The heartbeat interval in clusters of up to 25 stores. Larger clusters use a longer one.
  static constexpr Duration kPeriod = milliseconds(500);
  using DescribeSelf = std::function<void(clusterpb::LinkHeartbeat&)>;

  /// `below` provides the underlying network, and must outlive this object.
  explicit LinkNetwork(Runtime& below);
  ~LinkNetwork() override;

  /// Returns a runtime that equals `below`, except that its network is this object.
  Runtime& runtime() { return runtime_; }
  /// Starts heartbeats and relaying; until then, messages only pass through. `describe` adds this store's state to each
  /// heartbeat, and must stay callable for as long as the event loop runs.
  void Start(DescribeSelf describe);
  const LinkTable& table() const { return table_; }

  Endpoint self() const override { return below_.self(); }
  void Send(Endpoint to, Channel channel, Bytes message) override;
  void Listen(Channel channel, Receiver* receiver) override;
  size_t QueuedBytes(Endpoint to) const override { return below_.QueuedBytes(NextHop(to)); }
  size_t TotalQueuedBytes() const override { return below_.TotalQueuedBytes(); }
  /// Returns the identity of `peer`. The sender of a relayed message counts as a store only if the relay has proved to
  /// be one.
  const PeerIdentity* IdentityOf(Endpoint peer) const override;

 private:
  /// Receives the messages of one channel from the underlying network.
  class Port final : public Receiver {
   public:
    Port(LinkNetwork& owner, Channel channel) : owner_(owner), channel_(channel) {}
    void OnMessage(Endpoint from, Bytes message) override;
    void OnDisconnect(Endpoint) override {}

   private:
    LinkNetwork& owner_;
    Channel channel_;
  };
  /// The original sender of the relayed message that is being delivered.
  struct RelayedSender {
    Endpoint endpoint;
    std::optional<PeerIdentity> identity;
  };

  // Receives the messages of Channel::kSnapshot, and the disconnections of all channels.
  void OnMessage(Endpoint from, Bytes message) override;
  void OnDisconnect(Endpoint peer) override { OnEnd(peer, &Receiver::OnDisconnect); }
  void OnConnectFailed(Endpoint peer) override;

  Endpoint NextHop(Endpoint to) const;
  void Tick();
  void OnRouteChanged(StoreId store);
  void OnHeartbeat(StoreId from, ByteView frame, bool is_direct);
  void OnEcho(StoreId from, ByteView frame);
  void OnRelayed(StoreId hop, Bytes frame);
  void Deliver(Endpoint from, Channel channel, Bytes message);
  void OnEnd(Endpoint peer, void (Receiver::*tell)(Endpoint));
  void TellAll(Endpoint peer, void (Receiver::*tell)(Endpoint));

  Network& below_;
  Runtime runtime_;
  LinkTable table_;
  Port rpc_{*this, Channel::kRpc};
  Port raft_{*this, Channel::kRaft};
  std::array<Receiver*, static_cast<size_t>(Channel::kSnapshot) + 1> receivers_{};
  DescribeSelf describe_;
  std::set<NodeId> used_;  ///< The stores that were sent more than heartbeats in their current connection epoch.
  std::optional<RelayedSender> relayed_sender_;
  Instant due_ = Instant::Max();  ///< When the next heartbeat is due.
  Timer timer_;
};

}  // namespace orrery
