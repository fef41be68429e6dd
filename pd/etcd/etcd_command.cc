#include "pd/etcd/etcd_command.h"

#include <string>
#include <utility>

namespace orrery {
namespace {

constexpr uint8_t kEtcdCommandTag = 2;
constexpr uint8_t kEtcdRowFormat = 1;

void PutEtcdField(int64_t number, Encoder& out) {
  out.Varint(static_cast<uint64_t>(number));
}

void PutEtcdField(const EtcdHead& head, Encoder& out) {
  out.Varint(head.sequence);
  for (const int64_t number : {head.revision, head.compacted, head.swept}) PutEtcdField(number, out);
}

void PutEtcdField(const EtcdVersion& version, Encoder& out) {
  out.LengthPrefixed(version.key).LengthPrefixed(version.value);
  for (const int64_t number : {version.create_revision, version.version, version.lease}) PutEtcdField(number, out);
}

template <class Field>
Bytes EtcdRowOf(const Field& field) {
  Bytes value;
  Encoder out(value);
  PutEtcdField(field, out.Fixed8(kEtcdRowFormat));
  return value;
}

int64_t TakeSigned(Decoder& in) {
  return static_cast<int64_t>(in.Varint());
}

EtcdHead TakeEtcdHead(Decoder& in) {
  return {.sequence = in.Varint(), .revision = TakeSigned(in), .compacted = TakeSigned(in), .swept = TakeSigned(in)};
}

EtcdVersion TakeEtcdVersion(Decoder& in) {
  return {.key = Bytes(in.LengthPrefixed()),
          .value = Bytes(in.LengthPrefixed()),
          .create_revision = TakeSigned(in),
          .version = TakeSigned(in),
          .lease = TakeSigned(in)};
}

}  // namespace

bool IsEtcdCommand(ByteView bytes) {
  return bytes.starts_with(static_cast<char>(kEtcdCommandTag));
}

bool IsEtcdRow(ByteView name) {
  return name.starts_with('e');
}

Bytes EncodeEtcdCommand(const EtcdCommand& command) {
  Bytes bytes;
  Encoder out(bytes);
  PutEtcdField(command.head, out.Fixed8(kEtcdCommandTag));
  out.Varint(command.leases.size());
  for (const auto& [lease, ttl] : command.leases) {
    PutEtcdField(lease, out);
    PutEtcdField(ttl, out);
  }
  out.Varint(command.versions.size());
  for (const auto& [at, version] : command.versions) {
    PutEtcdField(at.revision, out);
    PutEtcdField(version, out.Varint(at.number));
  }
  return bytes;
}

Result<EtcdCommand> DecodeEtcdCommand(ByteView bytes) {
  if (!IsEtcdCommand(bytes)) return Status(StatusCode::kCorruption, "not an etcd command");
  Decoder in(bytes.substr(1));
  EtcdCommand command{.head = TakeEtcdHead(in)};
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const int64_t lease = TakeSigned(in);
    command.leases[lease] = TakeSigned(in);
  }
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const EtcdPosition at{.revision = TakeSigned(in), .number = in.Varint()};
    command.versions.emplace_hint(command.versions.end(), at, TakeEtcdVersion(in));
  }
  ORRERY_RETURN_IF_ERROR(in.Finish("etcd command"));
  return command;
}

Bytes EtcdLeaseRow(int64_t lease) {
  Bytes name = "el";
  Encoder(name).BigEndian64(static_cast<uint64_t>(lease));
  return name;
}

Bytes EtcdVersionRow(EtcdPosition at) {
  Bytes name = "ev";
  Encoder(name).BigEndian64(static_cast<uint64_t>(at.revision)).BigEndian64(at.number);
  return name;
}

Bytes EncodeEtcdRow(const EtcdHead& head) {
  return EtcdRowOf(head);
}

Bytes EncodeEtcdRow(int64_t ttl) {
  return EtcdRowOf(ttl);
}

Bytes EncodeEtcdRow(const EtcdVersion& version) {
  return EtcdRowOf(version);
}

Status DecodeEtcdRow(ByteView name, ByteView value, EtcdCommand& into) {
  Decoder key(name);
  Decoder in(value);
  if (const uint8_t format = in.Fixed8(); in.ok() && format != kEtcdRowFormat) {
    return {StatusCode::kVersionMismatch, "etcd row has format " + std::to_string(format) + ", known is 1"};
  }
  const ByteView kind = key.Raw(kEtcdHeadRow.size());
  if (kind == kEtcdHeadRow) {
    into.head = TakeEtcdHead(in);
  } else if (kind == "el") {
    into.leases[static_cast<int64_t>(key.BigEndian64())] = TakeSigned(in);
  } else if (kind == "ev") {
    const EtcdPosition at{.revision = static_cast<int64_t>(key.BigEndian64()), .number = key.BigEndian64()};
    into.versions.emplace_hint(into.versions.end(), at, TakeEtcdVersion(in));
  } else {
    return {StatusCode::kCorruption, "etcd row of an unknown kind: " + Printable(name)};
  }
  ORRERY_RETURN_IF_ERROR(key.Finish("name of an etcd row"));
  return in.Finish("etcd row");
}

}  // namespace orrery
