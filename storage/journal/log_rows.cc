#include "storage/journal/log_rows.h"

#include "storage/key_codec.h"

namespace orrery::journal {

std::optional<LogRow> LogRow::Of(ColumnFamily family, ByteView key) {
  if (family != ColumnFamily::kRaft) return std::nullopt;
  Decoder in(key);
  const RegionId region(in.BigEndian64());
  const uint8_t tag = in.Fixed8();
  const bool is_entry = tag == static_cast<uint8_t>(RaftTag::kEntry);
  const LogRow row{region, LogIndex(is_entry ? in.BigEndian64() : 0)};
  const bool fits = is_entry ? row.is_entry() : tag == static_cast<uint8_t>(RaftTag::kHardState);
  return fits && in.ok() && in.AtEnd() ? std::optional(row) : std::nullopt;
}

LogRow LogRow::AtOrBefore(ByteView key) {
  return Of(ColumnFamily::kRaft, key).value_or(LogRow{RegionId(Decoder(key).BigEndian64()), LogIndex()});
}

Bytes LogRow::Key() const {
  return is_entry() ? RaftEntryKey(region, index) : RaftRecordKey(region, RaftTag::kHardState);
}

Status LogRow::Verify(ByteView value) const {
  return is_entry() ? DecodeEntry(region, index, value).status()
                    : DecodeGroupRecord(region, RaftTag::kHardState, value).status();
}

void TrackLogRows(const WriteBatch& batch, Position at, HeldRows& held) {
  const char* const begin = batch.Encoded().data();
  batch.ForEach([&](const WriteBatch::Change& change) {
    const std::optional<LogRow> row = LogRow::Of(change.family, change.key);
    if (!row) return;
    if (change.kind == WriteBatch::Kind::kPut) {
      held[*row] = {.at = at + static_cast<uint64_t>(change.value.data() - begin), .bytes = change.value.size()};
    } else {
      held.erase(*row);
    }
  });
}

}  // namespace orrery::journal
