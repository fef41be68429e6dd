#include "server/redis/cluster/store_status.h"

#include <string>

#include "runtime/base/hex.h"
#include "server/redis/cluster/roster.h"
#include "server/redis/cluster/store_state.h"

namespace orrery {
namespace {

/// Earlier releases refuse a status with further fields, but ignore what follows the port of its address, provided
/// that it has no colon. So the fields about the cluster address stand there, in hexadecimal.
std::string ClusterAddressSuffix(const RedisStoreState& shared) {
  if (shared.cluster_address.empty()) return "";
  Bytes fields;
  Encoder(fields).LengthPrefixed(shared.cluster_address).Varint(shared.slots.first).Varint(shared.slots.last);
  return " " + Hex(fields);
}

Status ReadClusterAddressSuffix(ByteView address, RedisStore& store) {
  const size_t space = address.rfind(' ');
  if (space == ByteView::npos) return Status::Ok();
  const Bytes fields = FromHex(address.substr(space + 1)).value_or(Bytes());
  Decoder decoder(fields);
  store.SetClusterAddress(decoder.LengthPrefixed());
  store.slots.first = static_cast<uint32_t>(decoder.Varint());
  store.slots.last = static_cast<uint32_t>(decoder.Varint());
  return decoder.Finish("Redis store status");
}

}  // namespace

Bytes EncodeRedisStatus(const RedisStoreState& shared, bool up, uint64_t precedence) {
  Bytes bytes;
  Encoder(bytes).Fixed8(static_cast<uint8_t>(RedisQuery::kStatus)).Fixed8(up ? 1 : 0).Varint(precedence);
  Encoder(bytes).LengthPrefixed(shared.address + ClusterAddressSuffix(shared));
  return bytes;
}

Result<RedisStore> DecodeRedisStatus(ByteView status, NodeId from, std::string_view node_address) {
  Decoder decoder(status);
  decoder.Fixed8();
  const bool up = decoder.Fixed8() != 0;
  const uint64_t precedence = decoder.Varint();
  const ByteView address = decoder.LengthPrefixed();
  ORRERY_RETURN_IF_ERROR(decoder.Finish("Redis store status"));
  RedisStore store = RedisStore::At(from.value(), address, node_address);
  ORRERY_RETURN_IF_ERROR(ReadClusterAddressSuffix(address, store));
  store.up = up;
  store.precedence = precedence;
  return store;
}

}  // namespace orrery
