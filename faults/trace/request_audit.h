#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <vector>

#include "faults/trace/trace_writer.h"
#include "faults/trace/version_audit.h"
#include "runtime/base/key_span.h"

namespace google::protobuf {
class Message;
}

namespace orrery::faults {

/// Requires that a request has asked for each change of a row, and on the terms that the row records: its value, its
/// time to live, its primary and its timestamps. The other checks may therefore take these terms from the rows. A key
/// that no request names stays as it is, unless it expires or VersionAudit lets its versions be collected.
///
/// Any request that has reached a store may be the cause, whatever it was answered. Keys are row keys. Nothing
/// suspends.
class RequestAudit {
 public:
  /// Its kinds are "lock", "commit", "rollback" and "raw".
  static constexpr const char* kInvariant = "unasked-change";

  /// `versions` outlives it. `latest_ms` tells the latest cluster time that any store knows.
  RequestAudit(ViolationSink report, const VersionAudit& versions, std::function<uint64_t()> latest_ms)
      : report_(std::move(report)), versions_(versions), latest_ms_(std::move(latest_ms)) {}

  /// `known_ms` is the cluster's time as the store that got the request knows it.
  void OnRequest(std::string_view method, const google::protobuf::Message& request, uint64_t known_ms);

  // ---- Changes. VersionAudit knows their long values, but not yet the records and the removed locks. ----

  void OnClock(uint64_t ms) { reached_ms_ = std::max(reached_ms_, ms); }
  void OnLock(ByteView key, const txn::LockRecord& lock);
  void OnRecord(ByteView key, Timestamp at, const txn::CommitRecord& record);
  /// The transaction loses its lock without a commit, or is barred from the key.
  void OnRollback(ByteView key, Timestamp start);
  void OnRawChange(const WriteId& id, ByteView key, std::optional<ByteView> stored);

 private:
  class Reader;

  /// Values and keys are hashes.
  struct AskedLock {
    txn::LockKind kind = txn::LockKind::kPessimistic;
    uint64_t value = 0;
    uint64_t primary = 0;
    uint64_t ttl_ms = 0;
    Timestamp for_update = {};
    Timestamp min_commit = {};
    std::optional<uint64_t> secondaries = {};  ///< Nothing unless it allows an async commit.
    bool one_phase = false;
  };
  /// All that was asked about one transaction on one key.
  struct Asked {
    std::vector<AskedLock> locks;
    uint64_t longest_ttl_ms = 0;
    std::set<Timestamp> commits;
    bool rolls_back = false;
    bool bars = false;        ///< It is to be rolled back if it has no lock.
    Timestamp unlocks_up_to;  ///< A pessimistic lock is to go if it was taken as of this or earlier.
    Timestamp expires_by;     ///< A lock is to go if it has expired by then.
  };
  struct AskedRawChange {
    std::optional<uint64_t> value;  ///< Nothing for a deletion.
    uint64_t ttl_s = 0;
    uint64_t known_ms = 0;
  };
  /// The random part of a session, and a number. Both are zero for a write without a name.
  using Name = std::pair<uint64_t, uint64_t>;

  /// Whether `holds` for what was asked about the key itself, about its keyspace, or about all keys.
  bool WasAsked(Timestamp start, ByteView key, const std::function<bool(const Asked&)>& holds) const;
  uint64_t HashOfPut(ByteView key, Timestamp start, const std::optional<Bytes>& short_value) const;
  bool MayDelete(const Name& name, ByteView key);
  uint64_t ReachedMs() { return reached_ms_ = std::max(reached_ms_, latest_ms_()); }
  void Reject(const char* kind, ByteView key, const std::string& text) const;

  ViolationSink report_;
  const VersionAudit& versions_;
  std::function<uint64_t()> latest_ms_;
  uint64_t reached_ms_ = 0;
  std::map<std::pair<Timestamp, Bytes>, Asked> transactions_;  ///< By start and key.
  std::map<std::pair<Name, Bytes>, std::vector<AskedRawChange>> raw_changes_;
  std::multimap<Name, std::pair<KeySpan, std::string>> raw_ranges_;  ///< Deleted ones, with their column families.
  std::map<Bytes, uint64_t, std::less<>> raw_expiries_s_;            ///< When each row expires; 0 means never.
};

}  // namespace orrery::faults
