#include "embedded/layout.h"

#include "api/keys/keys.h"

namespace orrery::embedded {
namespace {

constexpr size_t kCommitBytes = 8;

}  // namespace

Bytes EncodePayload(uint64_t expires_ms, ByteView value) {
  Bytes out;
  out.reserve(value.size() + 10);
  Encoder(out).Varint(expires_ms).Raw(value);
  return out;
}

Bytes EncodeRow(Timestamp commit, ByteView payload) {
  Bytes out;
  out.reserve(kCommitBytes + payload.size());
  Encoder(out).Fixed64(commit.value()).Raw(payload);
  return out;
}

Result<Row> DecodeRow(ByteView bytes) {
  Decoder in(bytes);
  Row row;
  row.commit = Timestamp(in.Fixed64());
  row.expires_ms = in.Varint();
  row.value = in.Rest();
  ORRERY_RETURN_IF_ERROR(in.Finish("row of an embedded database"));
  return row;
}

Row RowOfPayload(ByteView payload) {
  Decoder in(payload);
  Row row;
  row.expires_ms = in.Varint();
  row.value = in.Rest();
  ORRERY_ASSERT(in.ok());
  return row;
}

Bytes VersionKey(ByteView key, Timestamp until) {
  Bytes out;
  out.reserve(key.size() + key.size() / 8 + 17);
  AppendMemcomparable(key, out);
  Encoder(out).BigEndian64(~until.value());
  return out;
}

Result<VersionKeyParts> ParseVersionKey(ByteView bytes) {
  VersionKeyParts parts;
  ORRERY_ASSIGN_OR_RETURN(parts.key, TakeMemcomparable(&bytes));
  Decoder in(bytes);
  parts.until = Timestamp(~in.BigEndian64());
  ORRERY_RETURN_IF_ERROR(in.Finish("version key of an embedded database"));
  return parts;
}

Bytes MarkKey(ByteView kind, uint64_t when, ByteView key) {
  Bytes out(kind);
  Encoder(out).BigEndian64(when).Raw(key);
  return out;
}

Result<MarkKeyParts> ParseMarkKey(ByteView kind, ByteView bytes) {
  Decoder in(bytes.substr(kind.size()));
  MarkKeyParts parts;
  parts.when = in.BigEndian64();
  parts.key = in.Rest();
  ORRERY_RETURN_IF_ERROR(in.Finish("mark of an embedded database"));
  return parts;
}

Bytes EncodeTimestamp(Timestamp timestamp) {
  Bytes out;
  Encoder(out).Fixed64(timestamp.value());
  return out;
}

Result<Timestamp> DecodeTimestamp(ByteView bytes) {
  Decoder in(bytes);
  const Timestamp timestamp(in.Fixed64());
  ORRERY_RETURN_IF_ERROR(in.Finish("timestamp of an embedded database"));
  return timestamp;
}

}  // namespace orrery::embedded
