#include "storage/journal/deferred_rows.h"

#include "runtime/base/assert.h"
#include "storage/key_codec.h"

namespace orrery::journal {
namespace {

constexpr uint64_t kDeferredRowOverheadBytes = 112;

/// The region that `key` would name behind `prefix`. No row of an earlier region is at or behind the key, and none of a
/// later one before it.
RegionId RegionAround(ByteView prefix, ByteView key) {
  if (!key.starts_with(prefix)) return RegionId(key < prefix ? 0 : UINT64_MAX);
  Bytes padded(key.substr(prefix.size(), sizeof(uint64_t)));
  padded.resize(sizeof(uint64_t), '\0');
  return RegionId(Decoder(padded).BigEndian64());
}

}  // namespace

std::optional<DeferredRow> DeferredRow::Of(ColumnFamily family, ByteView key) {
  Decoder in(key);
  DeferredRow row;
  if (family == ColumnFamily::kRaft) {
    row.region = RegionId(in.BigEndian64());
    if (in.Fixed8() != static_cast<uint8_t>(RaftTag::kApplyState)) return std::nullopt;
  } else {
    if (family != ColumnFamily::kMeta || in.Raw(kMachinePrefix.size()) != kMachinePrefix) return std::nullopt;
    row.region = RegionId(in.BigEndian64());
    if (in.Raw(kWriteIdsName.size()) != kWriteIdsName) return std::nullopt;
    row.ordinal = in.BigEndian64();
  }
  return in.ok() && in.AtEnd() ? std::optional(row) : std::nullopt;
}

Bytes DeferredRow::Key() const {
  if (!ordinal) return RaftRecordKey(region, RaftTag::kApplyState);
  Bytes key;
  Encoder(key).Raw(kMachinePrefix).BigEndian64(region.value()).Raw(kWriteIdsName).BigEndian64(*ordinal);
  return key;
}

const Bytes* DeferredRows::Find(const DeferredRow& row) const {
  const auto region = regions_.find(row.region);
  if (region == regions_.end()) return nullptr;
  const auto value = region->second.find(row.ordinal);
  return value == region->second.end() ? nullptr : &value->second;
}

std::vector<RegionId> DeferredRows::Regions() const {
  std::vector<RegionId> regions;
  regions.reserve(regions_.size());
  for (const auto& [region, values] : regions_) regions.push_back(region);
  return regions;
}

void DeferredRows::CopyTo(RegionId region, WriteBatch& out) const {
  const auto found = regions_.find(region);
  if (found == regions_.end()) return;
  for (const auto& [ordinal, value] : found->second) {
    const DeferredRow row{region, ordinal};
    out.Put(row.family(), row.Key(), value);
  }
}

void DeferredRows::CopyTo(const KeyRange& range, WriteBatch& out) const {
  if (range.family != ColumnFamily::kMeta && range.family != ColumnFamily::kRaft) return;
  const ByteView prefix = range.family == ColumnFamily::kMeta ? kMachinePrefix : ByteView();
  const RegionId last = range.end.empty() ? RegionId(UINT64_MAX) : RegionAround(prefix, range.end);
  for (auto next = regions_.lower_bound(RegionAround(prefix, range.begin));
       next != regions_.end() && next->first <= last; ++next) {
    for (const auto& [ordinal, value] : next->second) {
      const DeferredRow row{next->first, ordinal};
      const Bytes key = row.Key();
      const bool is_within = key >= range.begin && (range.end.empty() || key < range.end);
      if (row.family() == range.family && is_within) out.Put(range.family, key, value);
    }
  }
}

void DeferredRows::Put(const DeferredRow& row, ByteView value) {
  const auto [kept, is_new] = regions_[row.region].try_emplace(row.ordinal);
  bytes_ += (is_new ? kDeferredRowOverheadBytes : 0) + value.size();
  bytes_ -= kept->second.size();
  kept->second.assign(value);
}

void DeferredRows::Erase(const DeferredRow& row) {
  const auto region = regions_.find(row.region);
  if (region == regions_.end()) return;
  Values& values = region->second;
  const auto value = values.find(row.ordinal);
  if (value == values.end()) return;
  bytes_ -= kDeferredRowOverheadBytes + value->second.size();
  values.erase(value);
  if (values.empty()) regions_.erase(row.region);
}

void DeferredRows::Erase(const WriteBatch& copied) {
  copied.ForEach([this](const WriteBatch::Change& change) {
    const std::optional<DeferredRow> row = DeferredRow::Of(change.family, change.key);
    ORRERY_ASSERT(row.has_value());
    Erase(*row);
  });
}

}  // namespace orrery::journal
