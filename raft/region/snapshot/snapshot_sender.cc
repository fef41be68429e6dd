#include "raft/region/snapshot/snapshot_sender.h"

#include <algorithm>

#include "raft/region/options.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/network.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Unacknowledged chunks are first asked about after this part of the patience.
constexpr int kResendsPerPatience = 8;
/// The rate limit lets so much time's worth of bytes pass at once, and no message holds more.
constexpr Duration kRateBurst = milliseconds(50);
/// A store refuses snapshots while it is busy with others or another replica holds the keys, which takes seconds, and
/// every attempt pins the state and sends a window of chunks.
constexpr TunableDuration kFirstBackoff("timeout.region.snapshot_backoff", milliseconds(200), milliseconds(10));
constexpr Duration kBackoffMax = seconds(3);
/// A peer that was not tried for so long has left, or follows another leader.
constexpr Duration kBackoffKept = seconds(30);

}  // namespace

SnapshotSender::SnapshotSender(Runtime& runtime, const RegionOptions& options, ClusterId cluster, StoreLife self,
                               Done done)
    : runtime_(runtime),
      options_(options),
      cluster_(cluster),
      self_(self),
      done_(std::move(done)),
      next_stream_(runtime.random.Split("snapshot streams").key()),
      places_(options.snapshot_sends_max, options.snapshot_patience),
      fibers_(runtime.domain, "snapshot senders", options.snapshot_sends_max + TransferPlaces::kSparePlaces) {}

SnapshotSender::~SnapshotSender() {
  fibers_.KillAll();
}

bool SnapshotSender::Sending(RegionId region, PeerId peer) const {
  for (const auto& [id, stream] : streams_) {
    if (stream->snapshot.region == region && stream->snapshot.peer == peer) return true;
  }
  return false;
}

bool SnapshotSender::TryBegin(SnapshotToSend snapshot) {
  const Instant now = runtime_.clock.Now();
  if (!places_.HasRoomFor(snapshot.to.store, now) || Sending(snapshot.region, snapshot.peer)) return false;
  const auto backoff = backoffs_.find({snapshot.region, snapshot.peer});
  if (backoff != backoffs_.end() && now < backoff->second.until) {
    ORRERY_PROBE(runtime_.probes, "region.snapshot.backed_off");
    return false;
  }
  if (!places_.has_ordinary_place()) ORRERY_PROBE(runtime_.probes, "region.snapshot.beside_slow_ones");
  const uint64_t id = ++next_stream_;
  Stream& stream = *streams_.emplace(id, std::make_unique<Stream>()).first->second;
  stream.snapshot = std::move(snapshot);
  places_.Take(id, stream.snapshot.to.store, now);
  const FiberName name("snapshot sender", HashCombine(stream.snapshot.region.value(), stream.snapshot.peer.value()));
  if (fibers_.TrySpawn(name, [this, id, &stream] { Run(id, stream); })) return true;
  Forget(id);
  return false;
}

void SnapshotSender::Run(uint64_t id, Stream& stream) {
  const RegionId region = stream.snapshot.region;
  const PeerId peer = stream.snapshot.peer;
  ORRERY_LOG(runtime_.log, LogLevel::kInfo, "snapshot", "region {}: {} peer {} on store {}", region.value(),
             stream.snapshot.is_fill() ? "filling" : "sending to", peer.value(), stream.snapshot.to.store.value());
  RangeExport source(std::move(stream.snapshot.state), std::move(stream.snapshot.ranges),
                     RangeExport::Options{.chunk_bytes = options_.snapshot_chunk_bytes, .probes = &runtime_.probes});
  stream.last_progress = runtime_.clock.Now();
  bool going = true;
  while (going && !stream.complete) going = Fill(id, stream, source) && AwaitProgress(id, stream);
  stream.outcome.delivered = stream.complete;
  const Outcome outcome = stream.outcome;
  if (stream.snapshot.is_fill()) {
    stream.snapshot.on_fill_end(outcome.delivered);
    Forget(id);
    return;
  }
  if (!outcome.delivered) ORRERY_PROBE(runtime_.probes, "region.snapshot.send_failed");
  NoteEnd(stream);
  Forget(id);
  done_(region, peer, outcome);
}

void SnapshotSender::Forget(uint64_t id) {
  places_.Release(id, streams_.at(id)->complete, runtime_.clock.Now());
  streams_.erase(id);
}

/// The first refusal is retried at once; after each further one the pause doubles.
void SnapshotSender::NoteEnd(const Stream& stream) {
  const Instant now = runtime_.clock.Now();
  std::erase_if(backoffs_, [now](const auto& entry) { return entry.second.until + kBackoffKept < now; });
  const std::pair target(stream.snapshot.region, stream.snapshot.peer);
  if (stream.complete) backoffs_.erase(target);
  if (stream.complete || (!stream.refused && stream.outcome.read.ok())) return;
  Backoff& backoff = backoffs_[target];
  backoff.until = now + backoff.next_pause;
  backoff.next_pause = std::clamp(backoff.next_pause * 2, kFirstBackoff.Get(), kBackoffMax);
}

/// Reads and sends chunks until the window is full. False if the state cannot be read.
bool SnapshotSender::Fill(uint64_t id, Stream& stream, RangeExport& source) {
  while (!stream.exhausted && !stream.refused && !stream.recovering() &&
         stream.window.size() < options_.snapshot_window_chunks) {
    if (stream.chunk_sent == stream.chunk.size()) {
      Result<std::optional<Bytes>> chunk =
          stream.snapshot.is_fill() ? stream.snapshot.next_fill_chunk() : source.NextChunk();
      if (!chunk.ok()) {
        stream.outcome.read = chunk.status().Wrap("sending region " + ToString(stream.snapshot.region));
        return false;
      }
      stream.exhausted = !chunk->has_value();
      stream.chunk = std::move(*chunk).value_or(Bytes());
      stream.chunk_sent = 0;
    }
    if (!stream.exhausted) SendNext(id, stream);
  }
  return true;
}

/// Sends the rest of the present chunk, or a part of it. Suspends.
void SnapshotSender::SendNext(uint64_t id, Stream& stream) {
  const size_t left = stream.chunk.size() - stream.chunk_sent;
  const uint64_t burst_bytes = options_.snapshot_bytes_per_second / (seconds(1) / kRateBurst);
  const size_t bytes =
      stream.snapshot.in_parts ? std::min<uint64_t>({left, stream.pace.part_bytes(), burst_bytes}) : left;
  if (bytes < left) ORRERY_PROBE(runtime_.probes, "region.snapshot.sent_part");
  AwaitRate(bytes);
  const SnapshotMessage message{.kind = bytes < left ? SnapshotMessageKind::kPart : SnapshotMessageKind::kChunk,
                                .cluster = cluster_,
                                .from = self_,
                                .to = stream.snapshot.to,
                                .region = stream.snapshot.region,
                                .stream = id,
                                .sequence = stream.sent++,
                                .install = stream.snapshot.install,
                                .state_of = stream.snapshot.state_of,
                                .chunk = ByteView(stream.chunk).substr(stream.chunk_sent, bytes),
                                .is_fill = stream.snapshot.is_fill()};
  stream.chunk_sent += bytes;
  stream.outcome.chunk_bytes += bytes;
  stream.window.push_back(
      {.message = EncodeSnapshotMessage(message), .chunk_bytes = bytes, .at = runtime_.clock.Now()});
  if (stream.recovering()) {  // Since the read began: its turn comes after what is missing.
    ORRERY_PROBE(runtime_.probes, "region.snapshot.read_into_recovery");
    stream.recover_until = stream.sent;
  } else {
    SendMessage(stream, stream.window.back());
  }
}

/// Suspends until the store's rate limit allows `bytes` more.
void SnapshotSender::AwaitRate(size_t bytes) {
  const Instant now = runtime_.clock.Now();
  const Instant turn = std::max(rate_spent_until_, now - kRateBurst);
  rate_spent_until_ = turn + microseconds(static_cast<int64_t>(bytes * 1'000'000 / options_.snapshot_bytes_per_second));
  if (turn > now) runtime_.scheduler.SleepUntil(turn);
}

/// Waits until the receiver took something. False if it refused, or was silent for too long.
bool SnapshotSender::AwaitProgress(uint64_t id, Stream& stream) {
  const uint64_t acknowledged = stream.acknowledged;
  const Deadline patience = Deadline::After(stream.last_progress, options_.snapshot_patience);
  Duration wait = std::clamp(3 * stream.pace.round_trip(), options_.snapshot_patience / kResendsPerPatience,
                             options_.snapshot_patience / 2);
  while (!stream.complete && !stream.refused && stream.acknowledged == acknowledged) {
    if (stream.progress.WaitUntil(patience.Earlier(Deadline::After(runtime_.clock.Now(), wait)))) continue;
    if (patience.PassedAt(runtime_.clock.Now())) {
      ORRERY_LOG(runtime_.log, LogLevel::kWarn, "snapshot", "region {}: the transfer to store {} has timed out",
                 stream.snapshot.region.value(), stream.snapshot.to.store.value());
      return false;
    }
    if (stream.snapshot.in_parts) {
      Probe(id, stream);
    } else {
      ResendWindow(stream);
      wait *= 2;
    }
  }
  return !stream.refused;
}

/// It queues behind the chunks if those are only late.
void SnapshotSender::Probe(uint64_t id, Stream& stream) {
  ORRERY_PROBE(runtime_.probes, "region.snapshot.probed");
  stream.probing = true;
  SendMessage(stream, {.message = EncodeSnapshotMessage({.kind = SnapshotMessageKind::kProbe,
                                                         .cluster = cluster_,
                                                         .from = self_,
                                                         .to = stream.snapshot.to,
                                                         .region = stream.snapshot.region,
                                                         .stream = id,
                                                         .sequence = stream.sent,
                                                         .is_fill = stream.snapshot.is_fill()})});
}

void SnapshotSender::ResendWindow(Stream& stream) {
  ORRERY_PROBE(runtime_.probes, "region.snapshot.resent");
  stream.probing = false;
  stream.recover_until = stream.sent;
  for (const Sent& sent : stream.window) SendMessage(stream, sent);
}

void SnapshotSender::SendMessage(Stream& stream, const Sent& sent) {
  stream.outcome.sent_bytes += sent.chunk_bytes;
  runtime_.network.Send(Endpoint{NodeIdOf(stream.snapshot.to.store)}, Channel::kSnapshot, sent.message);
}

void SnapshotSender::OnAnswer(const SnapshotMessage& message) {
  const auto found = streams_.find(message.stream);
  if (found == streams_.end()) return;
  Stream& stream = *found->second;
  if (message.from != stream.snapshot.to) return;
  if (message.kind == SnapshotMessageKind::kRefuse) {
    ORRERY_PROBE(runtime_.probes, "region.snapshot.refused");
    stream.refused = true;
  } else {
    OnTaken(stream, message);
  }
  stream.progress.NotifyAll();
}

void SnapshotSender::OnTaken(Stream& stream, const SnapshotMessage& message) {
  const uint64_t before = stream.acknowledged;
  const uint64_t taken = std::min(message.sequence, stream.sent);
  const Instant now = runtime_.clock.Now();
  if (taken > before) stream.last_progress = now;
  for (; stream.acknowledged < taken; ++stream.acknowledged) {
    stream.pace.OnTaken(stream.window.front().chunk_bytes, now - stream.window.front().at);
    stream.window.pop_front();
  }
  stream.complete |= message.complete;
  if (stream.window.empty()) return;
  if (message.kind == SnapshotMessageKind::kMissing && stream.probing) return ResendWindow(stream);
  const bool gap = message.kind == SnapshotMessageKind::kTaken && taken == before && before > stream.recover_until;
  if (gap) {
    ORRERY_PROBE(runtime_.probes, "region.snapshot.gap_heard");
    stream.recover_until = stream.sent;
  }
  if (gap || (taken > before && stream.recovering())) SendMessage(stream, stream.window.front());
}

}  // namespace orrery
