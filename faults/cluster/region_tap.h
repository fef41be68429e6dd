#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "api/region.h"
#include "runtime/base/time.h"
#include "runtime/network.h"

namespace orrery {
struct RpcRequestFrame;
}  // namespace orrery

namespace orrery::faults {

/// Which members of its regions an operation depends on. Each value includes the ones before it.
enum class Reach : uint8_t {
  kQuorum,    ///< The leader and a quorum.
  kIndirect,  ///< Also the others, until their faults have been noticed: a store asks them on the client's behalf.
  kMembers,   ///< Every member.
};

/// Intercepts the network of a client process, and records what its requests need and how they end. It passes all
/// messages on unchanged. Times are those of the client's clock.
class RegionTap final : public Network, private Receiver {
 public:
  /// The regions and stores that a set of requests depends on.
  struct Use {
    bool is_known = true;        ///< False: they may need every member of every region.
    bool is_raw = true;          ///< All of them are for raw data, or look up regions.
    std::set<RegionId> regions;  ///< Data regions.
    std::set<StoreId> stores;    ///< That were asked about themselves.
    Reach reach = Reach::kQuorum;
  };
  /// A request that has no answer yet.
  struct Attempt {
    StoreId store;
    StoreId first_hop;  ///< Another store if that one forwards it.
    RegionId region;    ///< Invalid if it names none.
    uint16_t method = 0;
    Instant sent;
    Instant expires;
  };

  /// `inner` outlives the tap. `first_hop` may be null; it tells where `inner` has sent the latest request.
  RegionTap(Network& inner, std::function<Instant()> now, std::function<NodeId()> first_hop = nullptr)
      : inner_(inner), now_(std::move(now)), first_hop_(std::move(first_hop)) {}

  /// The process uses a byte stream, whose requests the tap cannot read.
  void OnStreamUsed() { last_unknown_ = ++sent_; }

  /// Grows with every request.
  uint64_t mark() const { return sent_; }
  /// Of the requests since `mark`. `regions` tells which regions hold the keys that they have looked up.
  Use UseSince(uint64_t mark, const std::map<RegionId, Region>& regions) const;
  /// By sequence number. Some may have expired.
  const std::map<uint64_t, Attempt>& attempts() const { return attempts_; }
  /// How long the latest request for a region was given.
  Duration attempt_timeout() const { return attempt_timeout_; }
  /// Until when a request that a store has refused as busy may still be waiting for its turn.
  Instant turn_due() const { return turn_due_; }
  /// Until when the client may be backing off because a request that counts against limits.slow_reads_max was refused
  /// as busy. That limit keeps no reserve, so the same request may be refused any number of times.
  Instant slow_read_due() const { return slow_read_due_; }
  /// The longest TTL that a store has acknowledged to a heartbeat of the transaction; zero if there is none.
  Duration RenewedTtl(uint64_t start_timestamp) const;
  /// How often a store has answered that it no longer remembers a transaction.
  uint64_t forgotten_answers() const { return forgotten_answers_; }

  Endpoint self() const override { return inner_.self(); }
  void Send(Endpoint to, Channel channel, Bytes message) override;
  void Listen(Channel channel, Receiver* receiver) override;
  size_t QueuedBytes(Endpoint to) const override { return inner_.QueuedBytes(to); }
  size_t TotalQueuedBytes() const override { return inner_.TotalQueuedBytes(); }
  const PeerIdentity* IdentityOf(Endpoint peer) const override { return inner_.IdentityOf(peer); }

 private:
  struct Refusals {
    Instant first;
    Instant last;
  };

  void OnMessage(Endpoint from, Bytes message) override;
  void OnDisconnect(Endpoint peer) override;
  void OnConnectFailed(Endpoint peer) override;
  void NoteUse(const RpcRequestFrame& request, StoreId store, RegionId region);
  void NoteAdmission(const Attempt& attempt, bool is_busy);
  void ForgetAttemptsAt(Endpoint peer);

  Network& inner_;
  std::function<Instant()> now_;
  std::function<NodeId()> first_hop_;
  Receiver* receiver_ = nullptr;
  uint64_t sent_ = 0;
  uint64_t forgotten_answers_ = 0;
  // The marks of the latest requests of each kind.
  uint64_t last_unknown_ = 0;
  uint64_t last_not_raw_ = 0;
  uint64_t last_for_members_ = 0;
  uint64_t last_feed_ = 0;
  std::map<RegionId, uint64_t> last_named_;
  std::map<StoreId, uint64_t> last_asked_;
  std::map<Bytes, uint64_t> last_looked_up_;  ///< By the end of the range: a client wants the region of its last key.
  std::map<uint64_t, Attempt> attempts_;
  Duration attempt_timeout_{};
  std::map<std::pair<StoreId, uint16_t>, Refusals> refusals_;  ///< Since that method was last admitted there.
  Instant turn_due_ = Instant::Min();
  Instant slow_read_due_ = Instant::Min();
  std::map<uint64_t, uint64_t> heartbeats_;  ///< The transactions of unanswered heartbeats, by sequence number.
  std::map<uint64_t, Duration> renewed_;
};

}  // namespace orrery::faults
