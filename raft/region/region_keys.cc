#include "raft/region/region_keys.h"

#include "storage/key_codec.h"

namespace orrery {
namespace {

Bytes RegionKey(ByteView prefix, RegionId region) {
  Bytes key;
  Encoder(key).Raw(prefix).BigEndian64(region.value());
  return key;
}

}  // namespace

Bytes TombstoneKey(RegionId region) {
  return RegionKey("u/tomb/", region);
}

Bytes MachineKey(RegionId region, ByteView suffix) {
  Bytes key = RegionKey(kMachinePrefix, region);
  key.append(suffix);
  return key;
}

KeyRange MachineRows(RegionId region) {
  return KeyRange{.family = ColumnFamily::kMeta,
                  .begin = MachineKey(region, ""),
                  .end = MachineKey(RegionId(region.value() + 1), "")};
}

std::vector<KeyRange> ReplicatedRows(ByteView begin, ByteView end) {
  std::vector<KeyRange> ranges;
  for (const ColumnFamily family : kReplicatedFamilies) {
    ranges.push_back(KeyRange{.family = family, .begin = Bytes(begin), .end = Bytes(end)});
  }
  return ranges;
}

uint64_t ApproximateRowBytes(Engine& engine, ByteView begin, ByteView end) {
  uint64_t bytes = 0;
  for (const KeyRange& rows : ReplicatedRows(begin, end)) bytes += engine.ApproximateBytes(rows);
  return bytes;
}

std::vector<KeyRange> AllRows(RegionId region, ByteView begin, ByteView end) {
  std::vector<KeyRange> ranges = ReplicatedRows(begin, end);
  ranges.push_back(MachineRows(region));
  return ranges;
}

}  // namespace orrery
