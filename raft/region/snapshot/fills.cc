#include "raft/region/snapshot/fills.h"

#include <algorithm>

#include "raft/core/codec.h"
#include "raft/region/snapshot/fill_import.h"
#include "raft/region/snapshot/fill_stream.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// The number of fills that one store leads at a time. Each holds a few chunks for each member.
constexpr uint32_t kLedFillsMax = 8;

/// Whoever fills a region limits the rate and the concurrency. The limits here only bound memory.
RegionOptions OptionsOfFills(RegionOptions options) {
  options.snapshot_sends_max = 8 * kLedFillsMax;
  options.snapshot_receives_max = 4 * kLedFillsMax;
  options.snapshot_bytes_per_second = uint64_t{1} << 40;
  return options;
}

}  // namespace

Fills::Fills(Store& store)
    : store_(store),
      options_(OptionsOfFills(store.parts().options)),
      sender_(store.parts().runtime, options_, store.parts().cluster, store.parts().self, nullptr),
      receiver_(store.parts().runtime, store.parts().engine, options_, store.parts().cluster, store.parts().self, *this,
                [this](RegionId region, const KeyRange& keys) {
                  return FillImport::Begin(store_, region, {.begin = keys.begin, .end = keys.end}, ++imports_);
                }),
      local_(store.parts().runtime.domain, "fills", kLedFillsMax) {}

Result<std::shared_ptr<FillStream>> Fills::Begin(RegionId region, const KeySpan& keys) {
  Peer* const peer = store_.Find(region);
  if (peer == nullptr || !peer->is_leader()) return Status(StatusCode::kNotLeader, "this store does not lead");
  const PeerId self = peer->id();
  peer->WatchMembers();
  for (const raft::Progress& member : peer->raft().progress()) {
    const bool is_fit = member.state == raft::ProgressState::kReplicate && !peer->IsAbsent(member.peer);
    if (member.peer == self || is_fit) continue;
    ORRERY_PROBE(store_.parts().runtime.probes, "region.fill.member_behind");
    return Status(StatusCode::kConflict, "peer " + ToString(member.peer) + " is behind or out of reach");
  }
  if (local_.full()) return Status(StatusCode::kBusy, "too many fills are under way");
  const auto stream = std::make_shared<FillStream>(store_, *peer, keys);
  bool has_begun = local_.TrySpawn(FiberName("fill", ++imports_), [this, region, self, stream] {
    stream->OnMemberDone(self, ImportHere(region, self, *stream).ok());
  });
  for (const RegionMember& member : peer->region().members) {
    if (member.peer == self || !has_begun) continue;
    const PeerId to = member.peer;
    SnapshotToSend fill{.region = region, .peer = to, .to = member.life, .in_parts = true};
    // The receiver reads only the addressee from this message.
    raft::EncodeMessage(
        {.from = self, .to = to, .term = peer->term(), .body = raft::InstallSnapshot{peer->AppliedMeta()}},
        fill.install);
    fill.state_of = {.id = region, .epoch = peer->region().epoch, .begin = keys.begin, .end = keys.end, .members = {}};
    fill.next_fill_chunk = [stream, to] { return stream->NextChunk(to); };
    fill.on_fill_end = [stream, to](bool delivered) { stream->OnMemberDone(to, delivered); };
    has_begun = sender_.TryBegin(std::move(fill));
  }
  if (has_begun) return stream;
  const Status refused(StatusCode::kConflict, "the rows cannot be sent to every member now");
  stream->Fail(refused);
  return refused;
}

Status Fills::ImportHere(RegionId region, PeerId self, FillStream& stream) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RangeImport> import,
                          FillImport::Begin(store_, region, stream.keys(), ++imports_));
  while (!import->complete()) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> chunk, stream.NextChunk(self));
    ORRERY_RETURN_IF_ERROR(import->AddChunk(chunk.value_or(Bytes())));
  }
  return Status::Ok();
}

std::optional<KeyRange> Fills::MayReceive(const Region& state_of, PeerId to) {
  const Peer* const peer = store_.Find(state_of.id);
  if (peer == nullptr || peer->id() != to || state_of.id == kPdRegion || state_of.begin >= state_of.end) {
    return std::nullopt;
  }
  return KeyRange{.begin = state_of.begin, .end = state_of.end};
}

}  // namespace orrery
