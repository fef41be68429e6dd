#pragma once

#include <cstdint>

#include "api/region.h"
#include "raft/core/types.h"
#include "raft/region/store/envelope.h"

namespace orrery {

/// A message of Channel::kSnapshot. The sender streams chunks (storage's checksummed format) with a window; the
/// receiver acknowledges each with the number it has taken. Format version 2, or 3 for a fill.
enum class SnapshotMessageKind : uint8_t {
  kChunk = 1,   ///< sequence, install (the Raft message to step when all is there), region, chunk
  kTaken = 2,   ///< sequence: how many messages are taken; complete: all of them, and Raft was told.
  kRefuse = 3,  ///< The receiver takes no such snapshot now.
  /// As kChunk, but the next message continues its chunk. Only with sequence 0 has it install and region. Stores of
  /// 0.2.0 and earlier drop it.
  kPart = 4,
  /// sequence: how many messages were sent before it. Answered in its turn, by one of the next two. As kPart, unknown
  /// to 0.2.0.
  kProbe = 5,
  kNoneMissing = 6,  ///< sequence: as of kTaken
  kMissing = 7,      ///< sequence: as of kTaken
};

struct SnapshotMessage {
  SnapshotMessageKind kind = SnapshotMessageKind::kChunk;
  ClusterId cluster;
  StoreLife from;
  StoreLife to;
  RegionId region;
  uint64_t stream = 0;  ///< Names one attempt of one sender.
  uint64_t sequence = 0;
  bool complete = false;  ///< kTaken
  ByteView install;       ///< kChunk: an encoded raft::Message that holds InstallSnapshot.
  Region state_of;        ///< kChunk: the region as of that state, without members: the message names them.
  ByteView chunk;         ///< kChunk
  /// True if the stream is a fill (fills.h), whose keys are those of `state_of`. Needs cluster version 5.
  bool is_fill = false;
};

Bytes EncodeSnapshotMessage(const SnapshotMessage& message);
/// kCorruption, kVersionMismatch. Views point into `bytes`.
Result<SnapshotMessage> DecodeSnapshotMessage(ByteView bytes);

}  // namespace orrery
