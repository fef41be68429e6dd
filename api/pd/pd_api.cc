#include "api/pd/pd_api.h"

#include "api/field_codec.h"

namespace orrery {
namespace field_codec {

void VisitFields(Is<Registration> auto& m, auto& fields) {
  fields(m.cluster, m.life, m.address, m.doors, m.labels);
}
void VisitFields(Is<StoreReport> auto& m, auto& fields) {
  fields(m.life, m.capacity_bytes, m.free_bytes, m.replicas, m.leaders);
}
void VisitFields(Is<RegionReport::Silent> auto& m, auto& fields) {
  fields(m.peer, m.since);
}
void VisitFields(Is<RegionReport> auto& m, auto& fields) {
  fields(m.region, m.leader, m.term, m.applied, m.size_bytes, m.keys, m.silent, m.pending);
}
void VisitFields(Is<TakeRequest> auto& m, auto& fields) {
  fields(m.count);
}
void VisitFields(Is<StoreAddress> auto& m, auto& fields) {
  fields(m.store, m.address);
}
void VisitFields(Is<StoreOrders> auto& m, auto& fields) {
  fields(m.found, m.stores, m.clock_ms, m.term, m.wanted, m.drivers);
}
void VisitFields(Is<StoreOverview> auto& m, auto& fields) {
  fields(m.store, m.address, m.state, m.replicas, m.leaders, m.capacity_bytes, m.free_bytes);
}
void VisitFields(Is<RegionOverview> auto& m, auto& fields) {
  fields(m.region, m.leader, m.size_bytes, m.doing);
}
void VisitFields(Is<PdOverview> auto& m, auto& fields) {
  fields(m.replicas, m.stores, m.regions);
}

}  // namespace field_codec

using field_codec::Reader;
using field_codec::ReadFields;
using field_codec::WriteFields;
using field_codec::Writer;

Bytes EncodePd(const Registration& message) {
  return WriteFields(message);
}
Bytes EncodePd(const StoreReport& message) {
  return WriteFields(message);
}
Bytes EncodePd(const RegionReport& message) {
  return WriteFields(message);
}
Bytes EncodePd(const TakeRequest& message) {
  return WriteFields(message);
}
Bytes EncodePd(const StoreOrders& message) {
  return WriteFields(message);
}
Bytes EncodePd(const PdOverview& message) {
  return WriteFields(message);
}
Bytes EncodePd(const RegionWish& message) {
  Bytes bytes;
  Writer writer(bytes);
  writer(static_cast<uint8_t>(message.kind), message.region, message.from, message.to, message.keys);
  return bytes;
}
Bytes EncodePd(uint64_t number) {
  return WriteFields(number);
}

Bytes EncodePd(const std::optional<Instruction>& message) {
  if (!message) return Bytes();
  Bytes bytes;
  Writer writer(bytes);
  writer(message->region, message->epoch, message->by, static_cast<uint8_t>(message->step.kind), message->step.store,
         message->step.instead_of, message->step.keys, message->step.version);
  return bytes;
}

template <>
Result<std::optional<Instruction>> DecodePd(ByteView bytes) {
  if (bytes.empty()) return std::optional<Instruction>();
  Instruction message;
  uint8_t kind = 0;
  Reader reader(bytes);
  reader(message.region, message.epoch, message.by, kind, message.step.store, message.step.instead_of,
         message.step.keys, message.step.version);
  ORRERY_RETURN_IF_ERROR(reader.Finish("Instruction"));
  if (kind > static_cast<uint8_t>(Step::Kind::kMerge)) {
    return Status(StatusCode::kCorruption, "Instruction message: unknown step");
  }
  message.step.kind = static_cast<Step::Kind>(kind);
  return std::optional(message);
}

template <>
Result<Registration> DecodePd(ByteView bytes) {
  return ReadFields<Registration>(bytes, "Registration");
}
template <>
Result<StoreReport> DecodePd(ByteView bytes) {
  return ReadFields<StoreReport>(bytes, "StoreReport");
}
template <>
Result<RegionReport> DecodePd(ByteView bytes) {
  return ReadFields<RegionReport>(bytes, "RegionReport");
}
template <>
Result<TakeRequest> DecodePd(ByteView bytes) {
  return ReadFields<TakeRequest>(bytes, "TakeRequest");
}
template <>
Result<StoreOrders> DecodePd(ByteView bytes) {
  return ReadFields<StoreOrders>(bytes, "StoreOrders");
}
template <>
Result<PdOverview> DecodePd(ByteView bytes) {
  return ReadFields<PdOverview>(bytes, "PdOverview");
}
template <>
Result<RegionWish> DecodePd(ByteView bytes) {
  RegionWish message;
  uint8_t kind = 0;
  Reader reader(bytes);
  reader(kind, message.region, message.from, message.to, message.keys);
  ORRERY_RETURN_IF_ERROR(reader.Finish("RegionWish"));
  if (kind < static_cast<uint8_t>(RegionWish::Kind::kSplit) || kind > static_cast<uint8_t>(RegionWish::Kind::kMerge)) {
    return Status(StatusCode::kCorruption, "RegionWish message: unknown kind");
  }
  message.kind = static_cast<RegionWish::Kind>(kind);
  return message;
}
template <>
Result<uint64_t> DecodePd(ByteView bytes) {
  return ReadFields<uint64_t>(bytes, "number");
}

}  // namespace orrery
