#include "server/store/known_cluster.h"

#include <algorithm>
#include "runtime/disk.h"

namespace orrery {
namespace {

constexpr uint8_t kFormat = 1;
constexpr size_t kFileBytesMax = size_t{16} << 20;
constexpr std::string_view kWhat = "what the store knew of its cluster";

}  // namespace

bool KnownCluster::IsProvisional(StoreId self) const {
  return std::ranges::count(stores, StoreAddress{.store = self, .address = ""}) > 0;
}

Bytes EncodeKnownCluster(const KnownCluster& known) {
  Bytes out;
  Encoder encoder(out);
  encoder.Fixed8(kFormat).Varint(known.drivers.size());
  for (const StoreId store : known.drivers) encoder.Varint(store.value());
  encoder.Varint(known.stores.size());
  for (const StoreAddress& store : known.stores) encoder.Varint(store.store.value()).LengthPrefixed(store.address);
  encoder.Fixed32(Crc32c(out));
  return out;
}

Result<KnownCluster> DecodeKnownCluster(ByteView bytes) {
  const ByteView body = bytes.substr(0, bytes.size() - std::min<size_t>(bytes.size(), sizeof(uint32_t)));
  Decoder tail(bytes.substr(body.size()));
  if (tail.Fixed32() != Crc32c(body) || !tail.ok()) {
    return Status(StatusCode::kCorruption, std::string(kWhat) + ": checksum mismatch");
  }
  Decoder in(body);
  if (const uint8_t format = in.Fixed8(); in.ok() && format != kFormat) {
    return Status(StatusCode::kVersionMismatch, std::string(kWhat) + ": format " + std::to_string(format));
  }
  KnownCluster known;
  const uint64_t drivers = in.Varint();
  for (uint64_t i = 0; i < drivers && in.ok(); ++i) known.drivers.emplace_back(in.Varint());
  const uint64_t stores = in.Varint();
  for (uint64_t i = 0; i < stores && in.ok(); ++i) {
    const StoreId store(in.Varint());
    known.stores.push_back({.store = store, .address = std::string(in.LengthPrefixed())});
  }
  ORRERY_RETURN_IF_ERROR(in.Finish(kWhat));
  return known;
}

Result<std::optional<KnownCluster>> ReadKnownCluster(Disk& disk) {
  const Result<Bytes> bytes = disk.ReadFile(kKnownClusterFile, kFileBytesMax);
  if (bytes.code() == StatusCode::kNotFound) return std::optional<KnownCluster>();
  if (!bytes.ok()) return bytes.status().Wrap(kWhat);
  ORRERY_ASSIGN_OR_RETURN(KnownCluster known, DecodeKnownCluster(*bytes));
  return std::optional(std::move(known));
}

Status WriteKnownCluster(Disk& disk, const KnownCluster& known) {
  return disk.WriteFileDurably(kKnownClusterFile, EncodeKnownCluster(known)).Wrap(kWhat);
}

}  // namespace orrery
