#include "storage/cache/newest_versions.h"

#include <algorithm>

#include "storage/cache/version_keys.h"

namespace orrery {
namespace {

/// Of an entry, beside its key and value.
constexpr size_t kVersionEntryBytes = 216;
constexpr size_t kCachedLongValueBytesMax = 2048;
constexpr size_t kLastWriteSlots = 4096;
/// So many recently read entries get a second chance for each that is evicted.
constexpr int kSecondChancesMax = 16;

size_t ValueBytesOf(const CachedKey& cached) {
  return (cached.newest ? cached.newest->value.size() : 0) + cached.long_value.size();
}

}  // namespace

NewestVersions::NewestVersions(size_t bytes_max) : bytes_max_(bytes_max), last_writes_(kLastWriteSlots) {}

uint64_t& NewestVersions::LastWrite(ByteView row_key) {
  return last_writes_[Hash64(row_key) % kLastWriteSlots];
}

NewestVersions::Entry* NewestVersions::Written(ByteView key, uint64_t sequence) {
  if (key.size() < kVersionBytes) return nullptr;
  const ByteView row_key = WithoutVersion(key);
  LastWrite(row_key) = sequence;
  if (entries_.empty()) return nullptr;
  const auto found = entries_.find(row_key);
  return found == entries_.end() || found->second.since < valid_from_ ? nullptr : &found->second;
}

void NewestVersions::Set(Entry& entry, std::optional<EngineVersion> version, uint64_t since) {
  bytes_ -= ValueBytesOf(entry.cached);
  entry.cached.newest = std::move(version);
  Bytes().swap(entry.cached.long_value);
  bytes_ += ValueBytesOf(entry.cached);
  entry.since = since;
}

void NewestVersions::OnPut(ByteView key, ByteView value, uint64_t sequence) {
  Entry* const entry = Written(key, sequence);
  if (entry == nullptr) return;
  const uint64_t at = TimestampOfVersion(key);
  if (entry->cached.newest && entry->cached.newest->at > at) return;
  if (bytes_ + value.size() > bytes_max_ + ValueBytesOf(entry->cached)) return Set(*entry, std::nullopt, 0);
  Set(*entry, EngineVersion{.at = at, .value = Bytes(value)}, sequence);
}

void NewestVersions::OnDelete(ByteView key, uint64_t sequence) {
  Entry* const entry = Written(key, sequence);
  if (entry != nullptr && entry->cached.newest && entry->cached.newest->at == TimestampOfVersion(key))
    Set(*entry, std::nullopt, 0);
}

void NewestVersions::OnReplaced(uint64_t sequence) {
  valid_from_ = sequence;
}

void NewestVersions::OnLocked(ByteView row_key, uint64_t sequence) {
  LastWrite(row_key) = sequence;
  if (entries_.empty()) return;
  if (const auto found = entries_.find(row_key); found != entries_.end()) found->second.unlocked_since = 0;
}

NewestVersions::Entry* NewestVersions::Valid(ByteView row_key, uint64_t sequence) {
  const auto found = entries_.find(row_key);
  if (found == entries_.end() || found->second.since < valid_from_ || found->second.since > sequence) return nullptr;
  found->second.was_read = true;
  return &found->second;
}

const std::optional<EngineVersion>* NewestVersions::Find(ByteView row_key, uint64_t sequence) {
  const Entry* const entry = Valid(row_key, sequence);
  return entry == nullptr ? nullptr : &entry->cached.newest;
}

const CachedKey* NewestVersions::FindUnlocked(ByteView row_key, uint64_t sequence, FunctionRef<bool()> is_unlocked) {
  Entry* const entry = Valid(row_key, sequence);
  if (entry == nullptr) return nullptr;
  if (entry->unlocked_since >= valid_from_ && entry->unlocked_since <= sequence) return &entry->cached;
  if (!is_unlocked()) return nullptr;
  if (LastWrite(row_key) <= sequence) entry->unlocked_since = sequence;
  return &entry->cached;
}

void NewestVersions::Remember(ByteView row_key, const std::optional<EngineVersion>& version, uint64_t sequence) {
  const uint64_t since = std::max(LastWrite(row_key), valid_from_);
  if (since > sequence) return;
  if (entries_.empty()) entries_.reserve(bytes_max_ / kVersionEntryBytes);  // A rehash would stall the loop.
  const auto [place, is_new] = entries_.try_emplace(Bytes(row_key));
  if (is_new) {
    bytes_ += kVersionEntryBytes + row_key.size();
    eviction_order_.push_back(&*place);
  }
  Set(place->second, version, since);
  Evict();
}

void NewestVersions::RememberLongValue(ByteView row_key, uint64_t at, ByteView value) {
  if (value.size() > kCachedLongValueBytesMax) return;
  Entry* const entry = Valid(row_key, UINT64_MAX);
  if (entry == nullptr || !entry->cached.newest || entry->cached.newest->at != at) return;
  bytes_ = bytes_ + value.size() - entry->cached.long_value.size();
  entry->cached.long_value = value;
  Evict();
}

void NewestVersions::ForEach(FunctionRef<void(ByteView, const std::optional<EngineVersion>&)> visit) const {
  for (const Entries::value_type* const entry : eviction_order_) {
    if (entry->second.since >= valid_from_) visit(entry->first, entry->second.cached.newest);
  }
}

void NewestVersions::Evict() {
  // The rest is room for values that grow.
  for (int chances = 0; bytes_ > bytes_max_ / 8 * 7;) {
    Entries::value_type* const oldest = eviction_order_.front();
    eviction_order_.pop_front();
    if (std::exchange(oldest->second.was_read, false) && ++chances <= kSecondChancesMax) {
      eviction_order_.push_back(oldest);
      continue;
    }
    bytes_ -= kVersionEntryBytes + oldest->first.size() + ValueBytesOf(oldest->second.cached);
    entries_.erase(entries_.find(oldest->first));
  }
}

}  // namespace orrery
