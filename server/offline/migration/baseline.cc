#include "server/offline/migration/baseline.h"

#include "raft/core/codec.h"
#include "runtime/base/random.h"

namespace orrery::migrate {

void PairDigest::Add(ByteView key, ByteView value) {
  ++pairs;
  bytes += key.size() + value.size();
  hash = HashCombine(HashCombine(hash, Hash64(key)), Hash64(value));
}

Bytes EncodeBaseline(const Baseline& baseline) {
  Bytes body;
  Encoder(body).Varint(baseline.last.term.value()).Varint(baseline.last.index.value());
  Encoder(body).Varint(baseline.digest.pairs).Varint(baseline.digest.bytes).Fixed64(baseline.digest.hash);
  raft::EncodeConfState(baseline.membership, body);
  Bytes bytes;
  Encoder(bytes).Fixed32(Crc32c(body)).Raw(body);
  return bytes;
}

Result<Baseline> DecodeBaseline(ByteView bytes) {
  Decoder in(bytes);
  const uint32_t crc = in.Fixed32();
  if (!in.ok() || crc != Crc32c(bytes.substr(sizeof(crc)))) return Status(StatusCode::kCorruption, "checksum mismatch");
  Baseline baseline;
  baseline.last = {.term = Term(in.Varint()), .index = LogIndex(in.Varint())};
  baseline.digest = {.pairs = in.Varint(), .bytes = in.Varint(), .hash = in.Fixed64()};
  ORRERY_ASSIGN_OR_RETURN(baseline.membership, raft::DecodeConfState(in.Rest()));
  return baseline;
}

}  // namespace orrery::migrate
