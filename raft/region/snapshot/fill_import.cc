#include "raft/region/snapshot/fill_import.h"

#include <utility>
#include <vector>

#include "raft/region/fill.h"
#include "raft/region/store/store.h"
#include "runtime/base/assert.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {

Result<std::unique_ptr<RangeImport>> FillImport::Begin(Store& store, RegionId region, const KeySpan& keys,
                                                       uint64_t name) {
  auto import = std::make_unique<FillImport>(store, region, keys);
  const std::vector<KeyRange> ranges = FilledRows(keys);
  for (size_t family = 0; family < kFillFamilies; ++family) {
    Bytes key = "fill";
    Encoder(key).BigEndian64(name).Fixed8(static_cast<uint8_t>(family));
    ORRERY_ASSIGN_OR_RETURN(import->families_.at(family),
                            store.parts().engine.BeginImport(key, {&ranges.at(family), 1}));
  }
  return std::unique_ptr<RangeImport>(std::move(import));
}

FillImport::FillImport(Store& store, RegionId region, KeySpan keys)
    : store_(store), region_(region), keys_(std::move(keys)) {}

Bytes FillImport::RowsChunk(size_t family, Bytes snapshot_chunk) {
  snapshot_chunk.push_back(static_cast<char>(family));
  return snapshot_chunk;
}

Bytes FillImport::LastChunk(LogIndex after) {
  Bytes chunk;
  Encoder(chunk).Varint(after.value()).Fixed8(kFillFamilies);
  return chunk;
}

Result<LogIndex> FillImport::DecodeLastChunk(ByteView chunk) {
  Decoder decoder(chunk);
  const LogIndex after(decoder.Varint());
  if (decoder.Fixed8() != kFillFamilies) return Status(StatusCode::kCorruption, "fill: a chunk has an unknown family");
  ORRERY_RETURN_IF_ERROR(decoder.Finish("last chunk of a fill"));
  return after;
}

Status FillImport::AddChunk(ByteView chunk) {
  if (chunk.empty() || complete_) return {StatusCode::kCorruption, "fill: a chunk is empty, or follows the last one"};
  const auto family = static_cast<uint8_t>(chunk.back());
  ++chunks_;
  if (family < kFillFamilies) return families_.at(family)->AddChunk(chunk.substr(0, chunk.size() - 1));
  ORRERY_ASSIGN_OR_RETURN(const LogIndex after, DecodeLastChunk(chunk));
  ORRERY_RETURN_IF_ERROR(ImportAfter(after));
  complete_ = true;
  return Status::Ok();
}

Status FillImport::ImportAfter(LogIndex after) {
  std::vector<std::shared_ptr<RangeImport>> rows;
  for (const std::shared_ptr<RangeImport>& family : families_) {
    if (!family->complete()) return {StatusCode::kCorruption, "fill: chunks are missing"};
    if (family->chunks() > 1) rows.push_back(family);  // A family's last chunk has no rows.
  }
  if (rows.empty()) return {StatusCode::kCorruption, "fill: there are no rows"};
  Clock& clock = store_.parts().runtime.clock;
  const Deadline deadline = Deadline::After(clock.Now(), store_.parts().options.snapshot_patience);
  const auto await = [&](auto is_waiting) {
    Peer* peer = store_.Find(region_);
    for (; peer != nullptr && is_waiting(*peer); peer = store_.Find(region_)) {
      if (deadline.PassedAt(clock.Now())) return static_cast<Peer*>(nullptr);
      peer->AwaitApply(deadline);
    }
    return peer;
  };
  Peer* peer = await([after](const Peer& replica) { return replica.applied() < after; });
  if (peer != nullptr && peer->TryImportFill(after, keys_, std::move(rows))) {
    peer = await([](const Peer& replica) { return replica.fill().importing; });
    if (peer != nullptr && peer->applied() == after && peer->fill().unsealed) return Status::Ok();
  }
  return {StatusCode::kConflict, "fill: the replica has not imported the rows after entry " + ToString(after)};
}

Status FillImport::Finish(const WriteBatch& /*final_batch*/) {
  ORRERY_UNREACHABLE("the last chunk finishes a fill");
}

}  // namespace orrery
