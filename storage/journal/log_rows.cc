#include "storage/journal/log_rows.h"

#include <algorithm>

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

size_t HeldRows::Log::PlaceOf(LogIndex index) const {
  if (entries.empty() || index <= entries.front().index) return 0;
  if (index > entries.back().index) return entries.size();
  if (const size_t without_gaps = index - entries.front().index; Has(without_gaps, index)) return without_gaps;
  const auto is_before = [index](const Slot& slot) { return slot.index < index; };
  return static_cast<size_t>(std::partition_point(entries.begin(), entries.end(), is_before) - entries.begin());
}

std::optional<Extent> HeldRows::Find(const LogRow& row) const {
  const auto found = logs_.find(row.region);
  if (found == logs_.end()) return std::nullopt;
  const Log& log = found->second;
  if (!row.is_entry()) return log.hard_state;
  const size_t place = log.PlaceOf(row.index);
  return log.Has(place, row.index) ? log.entries[place].extent : std::nullopt;
}

std::optional<HeldRows::Row> HeldRows::From(const LogRow& row) const {
  for (auto next = logs_.lower_bound(row.region); next != logs_.end(); ++next) {
    const auto& [region, log] = *next;
    const LogIndex from = region == row.region ? row.index : LogIndex();
    if (from == LogIndex() && log.hard_state) return Row{{region, from}, *log.hard_state};
    for (size_t place = log.PlaceOf(from); place < log.entries.size(); ++place) {
      if (const Slot& slot = log.entries[place]; slot.extent) return Row{{region, slot.index}, *slot.extent};
    }
  }
  return std::nullopt;
}

void HeldRows::Put(const LogRow& row, const Extent& extent) {
  Log& log = logs_[row.region];
  if (row.is_entry() && (log.entries.empty() || row.index > log.entries.back().index)) {
    log.entries.push_back({row.index, extent});
    ++size_;
    return;
  }
  std::optional<Extent>* kept = &log.hard_state;
  if (row.is_entry()) {
    const size_t place = log.PlaceOf(row.index);
    if (!log.Has(place, row.index)) {
      log.entries.insert(log.entries.begin() + static_cast<ptrdiff_t>(place), Slot{row.index, std::nullopt});
    }
    kept = &log.entries[place].extent;
  }
  if (!kept->has_value()) ++size_;
  *kept = extent;
}

void HeldRows::Erase(const LogRow& row) {
  const auto found = logs_.find(row.region);
  if (found == logs_.end()) return;
  Log& log = found->second;
  std::optional<Extent>* kept = &log.hard_state;
  if (row.is_entry()) {
    const size_t place = log.PlaceOf(row.index);
    if (!log.Has(place, row.index)) return;
    kept = &log.entries[place].extent;
  }
  if (kept->has_value()) --size_;
  kept->reset();
  while (!log.entries.empty() && !log.entries.front().extent) log.entries.pop_front();
  while (!log.entries.empty() && !log.entries.back().extent) log.entries.pop_back();
  if (log.entries.empty() && !log.hard_state) logs_.erase(row.region);
}

void HeldRows::Track(const WriteBatch& batch, Position at) {
  const char* const begin = batch.Encoded().data();
  batch.ForEach([&](const WriteBatch::Change& change) {
    const std::optional<LogRow> row = LogRow::Of(change.family, change.key);
    if (!row) return;
    if (change.kind == WriteBatch::Kind::kPut) {
      Put(*row, {.at = at + static_cast<uint64_t>(change.value.data() - begin), .bytes = change.value.size()});
    } else {
      Erase(*row);
    }
  });
}

}  // namespace orrery::journal
