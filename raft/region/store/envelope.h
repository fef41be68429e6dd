#pragma once

#include <optional>
#include <vector>

#include "api/region.h"
#include "raft/core/types.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

namespace orrery {

/// What a Raft member's context holds: which store it lives on, under which life, and where that listens.
struct PeerAddress {
  StoreLife life;
  std::string address;
  friend bool operator==(const PeerAddress&, const PeerAddress&) = default;
};
Bytes EncodePeerAddress(const PeerAddress& address);
/// kCorruption if malformed.
Result<PeerAddress> DecodePeerAddress(ByteView bytes);

/// Everything that goes to one store in one turn: a message of Channel::kRaft.
///
///   frame := version(1) cluster:fixed64 from to { item }     life := store:varint incarnation:fixed64
///   item  := kind:u8 region:varint body                      ("from" and "to" are lives)
///
/// Those from kPresence to kWake are of stores whose regions sleep (sleep.h). `boot` is a number that each process
/// draws when it starts.
enum class EnvelopeItemKind : uint8_t {
  kRaft = 1,     ///< A message of raft/core, length-prefixed; it names both peers.
  kRemoved = 2,  ///< peer:varint; the receiver's peer is no member any more, by a committed entry.
  /// An encoded region, length-prefixed, then as kRaft: from a leader to a peer that never answered and may not exist.
  kIntroduction = 3,
  kPresence = 4,  ///< asks:u8 boot:fixed64, region 0: the store is there; whoever is asked says the same.
  kSleep = 5,     ///< SleepNote: the leader asks a member to sleep.
  kAsleep = 6,    ///< SleepNote: a member sleeps and follows that leader. The answer, and repeated now and then.
  kWake = 7,      ///< SleepNote: that leader does not sleep, or leads no more.
  kQuestion = 8,  ///< peer:varint; the sender's peer has heard nothing for long. If it was removed, it is told.
};

/// from:varint to:varint term:varint round:varint last:varint boot:fixed64
struct SleepNote {
  PeerId from;
  PeerId to;
  Term term;
  uint64_t round = 0;  ///< The heartbeats behind which the leader asked.
  LogIndex last;       ///< Where the log ends.
  uint64_t boot = 0;   ///< Of the sender's process.

  friend bool operator==(const SleepNote&, const SleepNote&) = default;
};

struct EnvelopeItem {
  EnvelopeItemKind kind = EnvelopeItemKind::kRaft;
  RegionId region;
  ByteView message;                  ///< kRaft, kIntroduction; points into the frame.
  std::optional<Region> introduced;  ///< kIntroduction
  PeerId removed;                    ///< kRemoved; kQuestion: who asks whether it was.
  bool asks = false;                 ///< kPresence; `note.boot` says which process it is.
  SleepNote note;                    ///< kSleep, kAsleep, kWake

  friend bool operator==(const EnvelopeItem&, const EnvelopeItem&) = default;
};

struct Envelope {
  ClusterId cluster;
  StoreLife from;
  StoreLife to;
  std::vector<EnvelopeItem> items;
};

/// Collects items for one store.
class EnvelopeWriter {
 public:
  EnvelopeWriter(ClusterId cluster, StoreLife from, StoreLife to);

  /// `message` as encoded by raft/core's codec.
  void AddRaft(RegionId region, ByteView message);
  /// The same, encoded in place.
  void AddRaft(RegionId region, const raft::Message& message);
  /// The same, with the region itself for a peer that may not exist yet.
  void AddIntroduction(const Region& region, ByteView message);
  void AddRemoved(RegionId region, PeerId removed);
  void AddQuestion(RegionId region, PeerId asks);
  void AddPresence(bool asks, uint64_t boot);
  /// `kind`: kSleep, kAsleep or kWake.
  void AddNote(EnvelopeItemKind kind, RegionId region, const SleepNote& note);

  bool empty() const { return items_ == 0; }
  size_t size_bytes() const { return frame_.size(); }
  /// The frame; the writer is as new afterwards.
  Bytes Take();

 private:
  void Begin();

  ClusterId cluster_;
  StoreLife from_;
  StoreLife to_;
  Bytes frame_;
  size_t items_ = 0;
};

/// kCorruption if malformed, kVersionMismatch for another version. Views point into `frame`.
Result<Envelope> DecodeEnvelope(ByteView frame);

// Shared with the other messages between stores.
void EncodeLife(const StoreLife& life, Encoder& encoder);
StoreLife DecodeLife(Decoder& decoder);

}  // namespace orrery
