#pragma once

#include <map>
#include <utility>
#include <vector>

#include "raft/core/types.h"
#include "raft/region/store/envelope.h"
#include "runtime/network.h"

namespace orrery {

struct Runtime;
struct RegionOptions;

/// Raft messages between stores: everything for one store in one turn leaves in one frame. Owned by the Store, used by
/// its loop. Never suspends. What does not arrive is Raft's business.
class RaftTransport final : public Receiver {
 public:
  /// What the transport found on the loop's main stack; must only take note of it.
  class Listener {
   public:
    virtual ~Listener() = default;
    /// A frame from another store, as it came.
    virtual void OnFrame(Bytes frame) = 0;
    /// Messages sent to `store` may be lost.
    virtual void OnUnreachable(StoreId store) = 0;
  };

  RaftTransport(Runtime& runtime, const RegionOptions& options, ClusterId cluster, StoreLife self, Listener& listener);
  ~RaftTransport() override;

  void Send(const StoreLife& to, RegionId region, const raft::Message& message);
  /// The same to a peer that may not exist yet: from the region it can be made.
  void Introduce(const StoreLife& to, const Region& region, const raft::Message& message);
  void SendRemoved(const StoreLife& to, RegionId region, PeerId removed);
  /// Asks whether `asks`, a peer of this store, was removed.
  void SendQuestion(const StoreLife& to, RegionId region, PeerId asks);
  /// `asks`: a probe; otherwise the answer to one.
  void SendPresence(const StoreLife& to, bool asks, uint64_t boot);
  void SendNote(const StoreLife& to, EnvelopeItemKind kind, RegionId region, const SleepNote& note);
  /// Sends what was collected.
  void Flush();

 private:
  void OnMessage(Endpoint from, Bytes message) override;
  void OnDisconnect(Endpoint peer) override;
  EnvelopeWriter& OutboxFor(const StoreLife& to);
  void FlushOne(StoreId to, EnvelopeWriter& outbox);

  Runtime& runtime_;
  const RegionOptions& options_;
  ClusterId cluster_;
  StoreLife self_;
  Listener& listener_;
  std::map<std::pair<StoreId, Incarnation>, EnvelopeWriter> outboxes_;
  Bytes scratch_;
};

}  // namespace orrery
