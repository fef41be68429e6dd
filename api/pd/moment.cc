#include "api/pd/moment.h"

#include "api/field_codec.h"

namespace orrery {
namespace field_codec {

void VisitFields(Is<Moment> auto& m, auto& fields) {
  fields(m.at, m.era, m.keyspace.id);
}
void VisitFields(Is<MomentVerdict> auto& m, auto& fields) {
  fields(m.is_contained, m.is_keyspace_deleted, m.now, m.era);
}
void VisitFields(Is<KeyspaceLife> auto& m, auto& fields) {
  fields(m.id, m.name, m.created, m.deleted);
}
void VisitFields(Is<KeyspaceLives> auto& m, auto& fields) {
  fields(m.lives, m.numbers_below);
}
void VisitFields(Is<KeyspaceHistory> auto& m, auto& fields) {
  fields(m.lives, m.deleted);
}

}  // namespace field_codec

Bytes EncodePd(const Moment& message) {
  return field_codec::WriteFields(message);
}
Bytes EncodePd(const MomentVerdict& message) {
  return field_codec::WriteFields(message);
}
Bytes EncodePd(const KeyspaceHistory& message) {
  return field_codec::WriteFields(message);
}
Bytes EncodePd(const KeyspaceLives& message) {
  return field_codec::WriteFields(message);
}

template <>
Result<Moment> DecodePd(ByteView bytes) {
  return field_codec::ReadFields<Moment>(bytes, "Moment");
}
template <>
Result<MomentVerdict> DecodePd(ByteView bytes) {
  return field_codec::ReadFields<MomentVerdict>(bytes, "MomentVerdict");
}
template <>
Result<KeyspaceLives> DecodePd(ByteView bytes) {
  return field_codec::ReadFields<KeyspaceLives>(bytes, "KeyspaceLives");
}
template <>
Result<KeyspaceHistory> DecodePd(ByteView bytes) {
  return field_codec::ReadFields<KeyspaceHistory>(bytes, "KeyspaceHistory");
}

}  // namespace orrery
