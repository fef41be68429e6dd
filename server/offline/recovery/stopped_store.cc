#include "server/offline/recovery/stopped_store.h"

#include "raft/region/region_keys.h"
#include "runtime/base/random.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"
#include "storage/for_each_row.h"

namespace orrery::recovery {

Result<StoreIdent> ReadIdent(Runtime& runtime) {
  Result<std::optional<StoreIdent>> read = std::optional<StoreIdent>();
  runtime.offload.Run(Lane::kBackground, [&] { read = ReadStoreIdent(runtime.disk); });
  ORRERY_ASSIGN_OR_RETURN(const std::optional<StoreIdent> ident, std::move(read));
  if (!ident) return Status(StatusCode::kNotFound, "the directory holds no store");
  return *ident;
}

Status OpenAs(StoreDirectory& directory, const StoreIdent& ident, const EngineOptions& engine) {
  return directory.Open({.cluster = ident.cluster, .store = ident.store, .engine = engine});
}

Result<Tombstones> ReadTombstones(Engine& engine) {
  const KeyRange rows{ColumnFamily::kMeta, TombstoneKey(RegionId()), TombstoneKey(RegionId(UINT64_MAX))};
  Tombstones tombstones;
  const auto read = [&](ByteView key, ByteView value) {
    Decoder name(key.substr(rows.begin.size() - sizeof(uint64_t)));
    const RegionId region(name.BigEndian64());
    ORRERY_RETURN_IF_ERROR(name.Finish("the key of a tombstone"));
    ORRERY_ASSIGN_OR_RETURN(tombstones[region], DecodeTombstone(value));
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(ForEachRow(engine, rows, read));
  return tombstones;
}

uint64_t DigestOf(LogStore& logs, const Tombstones& tombstones) {
  uint64_t digest = 0;
  for (const RegionId region : logs.Groups()) {
    const GroupLog& log = *logs.Find(region);
    digest = HashCombine(HashCombine(digest, region.value()), log.LastIndex().value());
    digest = HashCombine(digest, log.TermAt(log.LastIndex()).value_or(Term()).value());
    for (const GroupRecord record : kGroupRecords) digest = Hash64(log.Record(record), digest);
  }
  for (const auto& [region, tombstone] : tombstones) {
    digest = HashCombine(HashCombine(digest, region.value()), tombstone.peer.value());
  }
  return digest;
}

}  // namespace orrery::recovery
