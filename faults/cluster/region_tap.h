#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "api/region.h"
#include "runtime/network.h"

namespace orrery::faults {

/// The network of a client process, which notes the regions that its requests name. Changes nothing.
class RegionTap final : public Network {
 public:
  /// `inner` outlives the tap.
  explicit RegionTap(Network& inner) : inner_(inner) {}

  /// Grows with every request.
  uint64_t mark() const { return sent_; }
  /// The data regions that requests have named since `mark`, and those of `regions` whose keys they have looked up.
  /// Nothing if that is not known: there was no request, or one that is neither for a region nor for the placement
  /// driver.
  std::optional<std::set<RegionId>> RegionsSince(uint64_t mark, const std::map<RegionId, Region>& regions) const;

  Endpoint self() const override { return inner_.self(); }
  void Send(Endpoint to, Channel channel, Bytes message) override;
  void Listen(Channel channel, Receiver* receiver) override { inner_.Listen(channel, receiver); }
  size_t QueuedBytes(Endpoint to) const override { return inner_.QueuedBytes(to); }
  size_t TotalQueuedBytes() const override { return inner_.TotalQueuedBytes(); }
  const PeerIdentity* IdentityOf(Endpoint peer) const override { return inner_.IdentityOf(peer); }

 private:
  Network& inner_;
  uint64_t sent_ = 0;
  uint64_t last_unplaced_ = 0;
  std::map<RegionId, uint64_t> last_named_;
  std::map<Bytes, uint64_t> last_looked_up_;  ///< By the end of the range: a client wants the region of its last key.
};

}  // namespace orrery::faults
