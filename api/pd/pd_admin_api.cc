#include "api/pd/pd_admin_api.h"

#include "api/field_codec.h"

namespace orrery {
namespace field_codec {

void VisitFields(Is<OperatorOverview> auto& m, auto& fields) {
  fields(m.id, m.region, m.reason, m.steps, m.state, m.words, m.age, m.took);
}
void VisitFields(Is<OperatorList> auto& m, auto& fields) {
  fields(m.operators);
}
void VisitFields(Is<Sentences> auto& m, auto& fields) {
  fields(m.sentences);
}
void VisitFields(Is<StoreDetail> auto& m, auto& fields) {
  fields(m.store, m.address, m.state, m.labels, m.silent, m.replicas, m.moving, m.blocked);
}
void VisitFields(Is<ServiceOverview> auto& m, auto& fields) {
  fields(m.service, m.safe_point, m.expires_ms);
}
void VisitFields(Is<GcOverview> auto& m, auto& fields) {
  fields(m.now_ms, m.safe_point, m.services);
}
void VisitFields(Is<ServiceOrder> auto& m, auto& fields) {
  fields(m.service, m.safe_point, m.lifetime_ms);
}
void VisitFields(Is<KeyspaceOverview> auto& m, auto& fields) {
  fields(m.name, m.id);
}
void VisitFields(Is<KeyspaceList> auto& m, auto& fields) {
  fields(m.keyspaces);
}
void VisitFields(Is<KeyspaceDeletion> auto& m, auto& fields) {
  fields(m.keyspace, m.steps, m.is_stalled);
}
void VisitFields(Is<KeyspaceDeletions> auto& m, auto& fields) {
  fields(m.deletions);
}

}  // namespace field_codec

using field_codec::ReadFields;
using field_codec::WriteFields;

const KeyspaceDeletion* KeyspaceDeletions::Find(uint32_t id) const {
  for (const KeyspaceDeletion& deletion : deletions) {
    if (deletion.keyspace.id == id) return &deletion;
  }
  return nullptr;
}

Bytes EncodePd(const OperatorList& message) {
  return WriteFields(message);
}
Bytes EncodePd(const Sentences& message) {
  return WriteFields(message);
}
Bytes EncodePd(const StoreDetail& message) {
  return WriteFields(message);
}
Bytes EncodePd(const GcOverview& message) {
  return WriteFields(message);
}
Bytes EncodePd(const ServiceOrder& message) {
  return WriteFields(message);
}
Bytes EncodePd(const KeyspaceOverview& message) {
  return WriteFields(message);
}
Bytes EncodePd(const KeyspaceList& message) {
  return WriteFields(message);
}
Bytes EncodePd(const KeyspaceDeletions& message) {
  return WriteFields(message);
}

template <>
Result<OperatorList> DecodePd(ByteView bytes) {
  return ReadFields<OperatorList>(bytes, "OperatorList");
}
template <>
Result<Sentences> DecodePd(ByteView bytes) {
  return ReadFields<Sentences>(bytes, "Sentences");
}
template <>
Result<StoreDetail> DecodePd(ByteView bytes) {
  return ReadFields<StoreDetail>(bytes, "StoreDetail");
}
template <>
Result<GcOverview> DecodePd(ByteView bytes) {
  return ReadFields<GcOverview>(bytes, "GcOverview");
}
template <>
Result<ServiceOrder> DecodePd(ByteView bytes) {
  return ReadFields<ServiceOrder>(bytes, "ServiceOrder");
}
template <>
Result<KeyspaceOverview> DecodePd(ByteView bytes) {
  return ReadFields<KeyspaceOverview>(bytes, "KeyspaceOverview");
}
template <>
Result<KeyspaceList> DecodePd(ByteView bytes) {
  return ReadFields<KeyspaceList>(bytes, "KeyspaceList");
}
template <>
Result<KeyspaceDeletions> DecodePd(ByteView bytes) {
  return ReadFields<KeyspaceDeletions>(bytes, "KeyspaceDeletions");
}

}  // namespace orrery
