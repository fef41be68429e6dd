#include "storage/engine.h"

#include "storage/cache/version_keys.h"
#include "storage/key_codec.h"

namespace orrery {

Result<std::optional<EngineVersion>> EngineSnapshot::GetNewest(ByteView row_key) {
  const KeyRange versions{.family = ColumnFamily::kWrite, .begin = Bytes(row_key), .end = BehindVersions(row_key)};
  const std::unique_ptr<EngineIterator> row = NewIterator(versions);
  row->Expect(1);
  row->SeekToFirst();
  ORRERY_RETURN_IF_ERROR(row->status());
  if (!row->Valid()) return std::optional<EngineVersion>();
  Decoder version(row->key().substr(row_key.size()));
  const uint64_t at = ~version.BigEndian64();
  ORRERY_RETURN_IF_ERROR(version.Finish("the key of a version"));
  return std::optional(EngineVersion{.at = at, .value = Bytes(row->value())});
}

Result<std::vector<Bytes>> Engine::ReadEntries(RegionId region, LogIndex begin, LogIndex end, size_t bytes_max) {
  const std::unique_ptr<EngineIterator> row = NewIterator(
      {.family = ColumnFamily::kRaft, .begin = RaftEntryKey(region, begin), .end = RaftEntryKey(region, end)});
  row->BypassCache();
  std::vector<Bytes> values;
  Bytes key;
  size_t bytes = 0;
  for (row->SeekToFirst(); row->Valid() && row->key() == RaftEntryKey(region, begin + values.size(), key);
       row->Next()) {
    bytes += values.emplace_back(row->value()).size();
    if (bytes >= bytes_max) break;
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  return values;
}

}  // namespace orrery
