#include "raft/region/store/envelope.h"

#include "raft/core/codec.h"

namespace orrery {
namespace {

constexpr uint8_t kEnvelopeVersion = 2;
constexpr uint8_t kAddressVersion = 1;

SleepNote DecodeNote(Decoder& decoder) {
  SleepNote note;
  note.from = PeerId(decoder.Varint());
  note.to = PeerId(decoder.Varint());
  note.term = Term(decoder.Varint());
  note.round = decoder.Varint();
  note.last = LogIndex(decoder.Varint());
  note.boot = decoder.Fixed64();
  return note;
}

}  // namespace

void EncodeLife(const StoreLife& life, Encoder& encoder) {
  encoder.Varint(life.store.value()).Fixed64(life.incarnation.value());
}

StoreLife DecodeLife(Decoder& decoder) {
  StoreLife life;
  life.store = StoreId(decoder.Varint());
  life.incarnation = Incarnation(decoder.Fixed64());
  return life;
}

Bytes EncodePeerAddress(const PeerAddress& address) {
  Bytes bytes;
  Encoder encoder(bytes);
  encoder.Fixed8(kAddressVersion);
  EncodeLife(address.life, encoder);
  encoder.LengthPrefixed(address.address);
  return bytes;
}

Result<PeerAddress> DecodePeerAddress(ByteView bytes) {
  Decoder decoder(bytes);
  if (decoder.Fixed8() != kAddressVersion) return Status(StatusCode::kCorruption, "member context: unknown format");
  PeerAddress address;
  address.life = DecodeLife(decoder);
  address.address = std::string(decoder.LengthPrefixed());
  ORRERY_RETURN_IF_ERROR(decoder.Finish("member context"));
  return address;
}

EnvelopeWriter::EnvelopeWriter(ClusterId cluster, StoreLife from, StoreLife to)
    : cluster_(cluster), from_(from), to_(to) {}

void EnvelopeWriter::Begin() {
  if (items_++ > 0) return;
  Encoder encoder(frame_);
  encoder.Fixed8(kEnvelopeVersion).Fixed64(cluster_.value());
  EncodeLife(from_, encoder);
  EncodeLife(to_, encoder);
}

void EnvelopeWriter::AddRaft(RegionId region, ByteView message) {
  Begin();
  Encoder(frame_).Fixed8(static_cast<uint8_t>(EnvelopeItemKind::kRaft)).Varint(region.value()).LengthPrefixed(message);
}

void EnvelopeWriter::AddRaft(RegionId region, const raft::Message& message) {
  constexpr size_t kSmallItemsBytes = 256;
  size_t payload_bytes = 0;
  if (const auto* append = std::get_if<raft::AppendRequest>(&message.body)) {
    for (const raft::Entry& entry : append->entries) payload_bytes += entry.ByteSize();
  }
  if (const size_t needed = frame_.size() + payload_bytes + kSmallItemsBytes; needed > frame_.capacity()) {
    frame_.reserve(needed + kSmallItemsBytes);
  }
  Begin();
  Encoder(frame_).Fixed8(static_cast<uint8_t>(EnvelopeItemKind::kRaft)).Varint(region.value());
  // The length of a large message nearly always takes as many bytes as this guess, so that nothing moves.
  const size_t length_at = frame_.size();
  Encoder(frame_).Varint(payload_bytes);
  const size_t message_at = frame_.size();
  raft::EncodeMessage(message, frame_);
  Bytes length;
  Encoder(length).Varint(frame_.size() - message_at);
  frame_.replace(length_at, message_at - length_at, length);
}

void EnvelopeWriter::AddIntroduction(const Region& region, ByteView message) {
  Begin();
  Bytes encoded;
  Encoder description(encoded);
  EncodeRegion(region, description);
  Encoder(frame_)
      .Fixed8(static_cast<uint8_t>(EnvelopeItemKind::kIntroduction))
      .Varint(region.id.value())
      .LengthPrefixed(encoded)
      .LengthPrefixed(message);
}

void EnvelopeWriter::AddRemoved(RegionId region, PeerId removed) {
  Begin();
  Encoder(frame_)
      .Fixed8(static_cast<uint8_t>(EnvelopeItemKind::kRemoved))
      .Varint(region.value())
      .Varint(removed.value());
}

void EnvelopeWriter::AddQuestion(RegionId region, PeerId asks) {
  Begin();
  Encoder(frame_).Fixed8(static_cast<uint8_t>(EnvelopeItemKind::kQuestion)).Varint(region.value()).Varint(asks.value());
}

void EnvelopeWriter::AddPresence(bool asks, uint64_t boot) {
  Begin();
  Encoder(frame_)
      .Fixed8(static_cast<uint8_t>(EnvelopeItemKind::kPresence))
      .Varint(0)
      .Fixed8(asks ? 1 : 0)
      .Fixed64(boot);
}

void EnvelopeWriter::AddNote(EnvelopeItemKind kind, RegionId region, const SleepNote& note) {
  Begin();
  Encoder encoder(frame_);
  encoder.Fixed8(static_cast<uint8_t>(kind)).Varint(region.value());
  encoder.Varint(note.from.value()).Varint(note.to.value()).Varint(note.term.value());
  encoder.Varint(note.round).Varint(note.last.value()).Fixed64(note.boot);
}

Bytes EnvelopeWriter::Take() {
  Bytes frame;
  frame.swap(frame_);
  items_ = 0;
  return frame;
}

Result<Envelope> DecodeEnvelope(ByteView frame) {
  Decoder decoder(frame);
  const uint8_t version = decoder.Fixed8();
  if (decoder.ok() && version != kEnvelopeVersion) {
    return Status(StatusCode::kVersionMismatch, "raft envelope has format " + std::to_string(version) + ", known is 2");
  }
  Envelope envelope;
  envelope.cluster = ClusterId(decoder.Fixed64());
  envelope.from = DecodeLife(decoder);
  envelope.to = DecodeLife(decoder);
  while (decoder.ok() && !decoder.AtEnd()) {
    EnvelopeItem item;
    item.kind = static_cast<EnvelopeItemKind>(decoder.Fixed8());
    item.region = RegionId(decoder.Varint());
    switch (item.kind) {
      case EnvelopeItemKind::kRaft: item.message = decoder.LengthPrefixed(); break;
      case EnvelopeItemKind::kIntroduction: {
        Decoder description(decoder.LengthPrefixed());
        item.introduced = DecodeRegion(description);
        ORRERY_RETURN_IF_ERROR(description.Finish("introduced region"));
        item.message = decoder.LengthPrefixed();
        break;
      }
      case EnvelopeItemKind::kQuestion:
      case EnvelopeItemKind::kRemoved: item.removed = PeerId(decoder.Varint()); break;
      case EnvelopeItemKind::kPresence:
        item.asks = decoder.Fixed8() != 0;
        item.note.boot = decoder.Fixed64();
        break;
      case EnvelopeItemKind::kSleep:
      case EnvelopeItemKind::kAsleep:
      case EnvelopeItemKind::kWake: item.note = DecodeNote(decoder); break;
      default: return Status(StatusCode::kCorruption, "raft envelope: unknown item");
    }
    envelope.items.push_back(std::move(item));
  }
  ORRERY_RETURN_IF_ERROR(decoder.Finish("raft envelope"));
  return envelope;
}

}  // namespace orrery
