#include "faults/readback/due_rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "api/keys/keys.h"
#include "client/txn/region_caller.h"
#include "faults/trace/key_text.h"
#include "raft/kv/raw_value.h"
#include "server/redis/data/layout.h"
#include "txn/mvcc/records.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {
namespace {

/// The newest put or delete of a Redis row on any store. A member and its record may lie in different regions.
struct NewestRedisRow {
  Timestamp commit;
  const ScannedRows* holder = nullptr;
  std::optional<Bytes> value;
};

class DueRowFinder {
 public:
  explicit DueRowFinder(const DueBy& due) : due_(due) {}

  void Scan(const ScannedRows& rows) {
    std::set<Bytes, std::less<>> long_values;
    for (const auto& [key, stored] : rows.locks) {
      const txn::LockRecord lock = txn::DecodeLock(stored).value();
      if (lock.kind == txn::LockKind::kPut && !lock.value) long_values.insert(txn::VersionKey(key, lock.start));
      if (lock.start <= due_.safe_point) Note(rows, "lock", key, "the lock of start_ts " + ToString(lock.start));
    }
    Bytes decided;  // The key whose newest put or delete up to the safe point has been passed.
    for (const auto& [version_key, stored] : rows.versions) {
      const txn::VersionKeyParts version = txn::ParseVersionKey(version_key).value();
      const txn::CommitRecord record = txn::DecodeCommit(stored).value();
      const bool puts = record.kind == txn::CommitKind::kPut;
      if (puts && !record.value) long_values.insert(txn::VersionKey(version.row_key, record.start));
      if (record.changes()) NoteRedisRow(rows, version, record);
      if (version.at > due_.safe_point) continue;
      if (!puts || decided == version.row_key)
        Note(rows, "version", version.row_key, "the record at " + ToString(version.at));
      if (record.changes()) decided = version.row_key;
    }
    for (const auto& [key, stored] : rows.data) {
      if (!key.starts_with(static_cast<char>(KeyMode::kRaw))) {
        if (!long_values.contains(key) && !due_.may_be_half_deleted(key))
          Note(rows, "long-value", key, "a value without a lock or a record");
      } else if (const uint64_t at_s = DecodeRawValue(stored).value().expires_s;
                 at_s != 0 && at_s <= due_.expiry_ms / 1000) {
        Note(rows, "raw", key, fmt::format("a value that expired at {}", at_s));
      }
    }
  }

  std::optional<Leftover> Finish() {
    for (const auto& [place, row] : redis_) {
      if (!row.value || PhysicalMs(row.commit) > due_.expiry_ms) continue;
      if (const char* const what = WhyDead(place)) Note(*row.holder, "redis", TxnRow(place), what);
    }
    return found_;
  }

 private:
  void Note(const ScannedRows& rows, const char* kind, ByteView key, const std::string& what) {
    if (found_ || std::ranges::any_of(rows.closed, [key](const KeySpan& span) { return span.Contains(key); })) return;
    found_ = Leftover{kind, fmt::format("store {} still has {} under {}", rows.store.value(), what, TracedKey(key))};
  }

  void NoteRedisRow(const ScannedRows& rows, const txn::VersionKeyParts& version, const txn::CommitRecord& record) {
    const Result<RowKeyParts> parts = ParseRowKey(version.row_key);
    if (!parts.ok() || parts->keyspace != Keyspace() || !parts->user_key.starts_with("redis/")) return;
    NewestRedisRow& newest = redis_[parts->user_key];
    if (version.at <= newest.commit) return;
    newest = {.commit = version.at, .holder = &rows, .value = record.value};
    const auto value = rows.data.find(txn::VersionKey(version.row_key, record.start));
    if (value != rows.data.end()) newest.value = value->second;
  }

  /// Null if the row lives, or does not follow the layout of docs/internals/redis-layout.md.
  const char* WhyDead(const Bytes& place) const {
    const std::optional<RedisPlaceParts> parts = ParseRedisPlace(place);
    if (!parts) return nullptr;
    const ByteView rest = parts->rest;
    const bool is_member = rest.size() > 8 && ByteView("irs").find(rest.front()) != ByteView::npos;
    if (!rest.empty() && !is_member) return nullptr;
    const auto owner = redis_.find(place.substr(0, place.size() - rest.size()));
    if (owner == redis_.end() || !owner->second.value) return "a member of a removed collection";
    const Result<RedisRecord> record = DecodeRedisRecord(*owner->second.value);
    if (!record.ok()) return nullptr;
    if (record->expires_ms != 0 && record->expires_ms <= due_.expiry_ms) return "an expired key";
    if (!is_member) return nullptr;
    if (NumberOf(rest.substr(1)) != record->incarnation) return "a member of a replaced collection";
    const bool is_field_expiry = record->type == RedisType::kHash && rest.front() == 's';
    return is_field_expiry && NumberOf(rest.substr(9)) <= due_.expiry_ms ? "an expired field" : nullptr;
  }

  const DueBy due_;
  std::map<Bytes, NewestRedisRow> redis_;
  std::optional<Leftover> found_;
};

}  // namespace

std::optional<Leftover> FindDueRow(std::span<const ScannedRows> stores, const DueBy& due) {
  DueRowFinder finder(due);
  for (const ScannedRows& rows : stores) finder.Scan(rows);
  return finder.Finish();
}

}  // namespace orrery::faults
