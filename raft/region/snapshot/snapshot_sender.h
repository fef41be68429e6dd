#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "raft/region/snapshot/snapshot_message.h"
#include "raft/region/snapshot/snapshot_pace.h"
#include "raft/region/snapshot/transfer_places.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task_group.h"
#include "runtime/fiber/wait_queue.h"
#include "storage/range_export.h"

namespace orrery {

struct Runtime;
struct RegionOptions;

/// One snapshot to be sent: the state is pinned from now on.
struct SnapshotToSend {
  RegionId region;
  PeerId peer;
  StoreLife to;
  Bytes install;    ///< The encoded Raft message, with the meta of exactly this state.
  Region state_of;  ///< As of exactly this state.
  std::unique_ptr<EngineSnapshot> state;
  std::vector<KeyRange> ranges;
  bool in_parts = false;  ///< The receiver accepts SnapshotMessageKind::kPart and kProbe.
  /// Set only for a fill, which has no `state`. It gives the chunks as RangeExport::NextChunk does, and may suspend.
  std::function<Result<std::optional<Bytes>>()> next_fill_chunk = {};
  std::function<void(bool delivered)> on_fill_end = {};  ///< For a fill, it is called instead of SnapshotSender::Done.

  bool is_fill() const { return next_fill_chunk != nullptr; }
};

/// Streams snapshots to other stores, a few at a time, each with a window of unacknowledged chunks. An answer that
/// tells nothing new means that a chunk was lost before the one it answers, and the first unacknowledged one is sent
/// again at once; so is each after it that was under way then, as the one before it is taken, because the receiver
/// keeps nothing out of order (TCP's fast recovery with partial acknowledgements, RFC 6582, section 3.2). When nothing
/// is heard for a while, a probe asks whether anything is lost; if so the whole window is sent again. Chunks are cut
/// into parts of the size that SnapshotPace allows. Owned by the Store.
class SnapshotSender {
 public:
  struct Outcome {
    bool delivered = false;
    Status read;  ///< Of the state.
    uint64_t chunk_bytes = 0;
    uint64_t sent_bytes = 0;  ///< Of chunks too, with every repetition.
  };
  /// Told once for every snapshot begun; on a fiber, must not suspend.
  using Done = std::function<void(RegionId, PeerId, const Outcome&)>;

  SnapshotSender(Runtime& runtime, const RegionOptions& options, ClusterId cluster, StoreLife self, Done done);
  ~SnapshotSender();

  /// False if too many are under way, or one to this peer, or if the peer has refused the last ones and its backoff has
  /// not passed. Does not suspend.
  bool TryBegin(SnapshotToSend snapshot);
  /// Any kind that a receiver sends.
  void OnAnswer(const SnapshotMessage& message);
  bool Sending(RegionId region, PeerId peer) const;

 private:
  struct Sent {
    Bytes message;
    size_t chunk_bytes = 0;
    Instant at;  ///< When it was first sent.
  };
  struct Stream {
    SnapshotToSend snapshot;
    Bytes chunk;            ///< The one that is being sent,
    size_t chunk_sent = 0;  ///< and how many of its bytes have been.
    SnapshotPace pace;
    Outcome outcome;
    Instant last_progress;
    std::deque<Sent> window;  ///< Messages from `acknowledged` on.
    uint64_t acknowledged = 0;
    uint64_t sent = 0;  ///< Chunks that are or were in the window.
    /// What `sent` was when chunks were last found to be missing. Nothing new is sent until all of that is taken; and
    /// an answer that repeats itself there is most likely to a chunk that was sent twice.
    uint64_t recover_until = 0;
    bool recovering() const { return acknowledged < recover_until; }
    bool probing = false;  ///< A probe was sent since the window last was.
    bool exhausted = false;
    bool complete = false;
    bool refused = false;
    WaitQueue progress{"snapshot: progress"};
  };

  /// A peer whose latest snapshots were all refused.
  struct Backoff {
    Duration next_pause{};
    Instant until;
  };

  void Forget(uint64_t id);
  void NoteEnd(const Stream& stream);
  void Run(uint64_t id, Stream& stream);
  bool Fill(uint64_t id, Stream& stream, RangeExport& source);
  bool AwaitProgress(uint64_t id, Stream& stream);
  void SendNext(uint64_t id, Stream& stream);
  void AwaitRate(size_t bytes);
  void Probe(uint64_t id, Stream& stream);
  void ResendWindow(Stream& stream);
  void OnTaken(Stream& stream, const SnapshotMessage& message);
  void SendMessage(Stream& stream, const Sent& sent);

  Runtime& runtime_;
  const RegionOptions& options_;
  ClusterId cluster_;
  StoreLife self_;
  Done done_;
  uint64_t next_stream_;
  Instant rate_spent_until_ = Instant::Min();  ///< By all streams together.
  TransferPlaces places_;
  std::map<uint64_t, std::unique_ptr<Stream>> streams_;
  std::map<std::pair<RegionId, PeerId>, Backoff> backoffs_;
  TaskGroup fibers_;
};

}  // namespace orrery
