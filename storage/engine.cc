#include "storage/engine.h"

#include "storage/cache/version_keys.h"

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

}  // namespace orrery
