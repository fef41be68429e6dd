#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "raft/region/options.h"
#include "raft/region/snapshot/snapshot_message.h"
#include "raft/region/snapshot/snapshot_receiver.h"
#include "raft/region/snapshot/snapshot_sender.h"
#include "runtime/base/bytes.h"
#include "runtime/base/key_span.h"
#include "runtime/base/status.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class FillStream;
class Store;

/// Sends and receives the fills of one store (raft/region/fill.h). They travel as snapshots do, but through a sender
/// and a receiver of their own, so that they never delay or displace a snapshot. Owned by the Store.
class Fills final : private SnapshotReceiver::Listener {
 public:
  /// `store` must outlive it, and Store::parts() must be valid already.
  explicit Fills(Store& store);

  /// Begins to fill `keys`, which must have an end, in a region that this store leads. It needs cluster version 5.
  /// Fails with kNotLeader, with kBusy if too many fills are under way, and with kConflict if a member is
  /// behind or still busy with an earlier fill. Does not suspend.
  Result<std::shared_ptr<FillStream>> Begin(RegionId region, const KeySpan& keys);
  /// OnChunk and OnAnswer take the messages that have SnapshotMessage::is_fill. They do not suspend.
  void OnChunk(Bytes bytes) { receiver_.OnChunk(std::move(bytes)); }
  void OnAnswer(const SnapshotMessage& message) { sender_.OnAnswer(message); }

 private:
  std::optional<KeyRange> MayReceive(const Region& state_of, PeerId to) override;
  void OnStaged(RegionId /*region*/, const StoreLife& /*from*/, const raft::Message& /*install*/) override {}
  Status ImportHere(RegionId region, PeerId self, FillStream& stream);

  Store& store_;
  const RegionOptions options_;
  uint64_t imports_ = 0;  ///< The number of imports so far, which names the next one.
  SnapshotSender sender_;
  SnapshotReceiver receiver_;
  TaskGroup local_;  ///< One fiber for each fill, which stages it for the leader's own replica.
};

}  // namespace orrery
