#include "faults/trace/request_audit.h"

#include <fmt/core.h>

#include <algorithm>

#include "api/keys/keys.h"
#include "api/keys/raw_family.h"
#include "api/proto/kvrpcpb.pb.h"
#include "faults/trace/key_text.h"
#include "raft/kv/raw_value.h"
#include "runtime/base/random.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {

using txn::CommitKind;
using txn::LockKind;

/// Enters what one request asks for. It uses none of the code with which stores read requests.
class RequestAudit::Reader {
 public:
  Reader(RequestAudit& audit, std::string_view method, uint64_t known_ms)
      : audit_(audit), method_(method), known_ms_(known_ms) {}

  template <class... Requests>
  void ReadOneOf(const google::protobuf::Message& request) {
    ((typeid(request) == typeid(Requests) ? Enter(static_cast<const Requests&>(request)) : void()), ...);
  }

 private:
  template <class Request>
  void Enter(const Request& request) {
    context_ = &request.context();
    Read(request);
  }

  bool is_v2() const { return context_->api_version() == kvrpcpb::APIVersion::V2; }
  Bytes Row(ByteView key) const {
    const Keyspace keyspace{is_v2() ? std::min(context_->keyspace_id(), kKeyspaceMax - 1) : 0};
    return RowKey(KeyMode::kTransactional, keyspace, key);
  }
  Asked& About(uint64_t start, Bytes row) { return audit_.transactions_[{Timestamp(start), std::move(row)}]; }
  void AddLock(uint64_t start, ByteView key, const AskedLock& lock) {
    Asked& asked = About(start, Row(key));
    asked.locks.push_back(lock);
    asked.longest_ttl_ms = std::max(asked.longest_ttl_ms, lock.ttl_ms);
  }
  template <class Request>
  AskedLock TermsOf(const Request& request) const {
    return {.primary = Hash64(Row(request.primary_lock())),
            .ttl_ms = request.lock_ttl(),
            .for_update = Timestamp(request.for_update_ts()),
            .min_commit = Timestamp(request.min_commit_ts())};
  }

  void Read(const kvrpcpb::PrewriteRequest& request) {
    if (method_.starts_with("Raw")) {
      for (const kvrpcpb::Mutation& each : request.mutations()) {
        AddRaw("", each.key(), each.op() == kvrpcpb::Put ? &each.value() : nullptr, 0);
      }
      return;
    }
    AskedLock lock = TermsOf(request);
    lock.one_phase = request.try_one_pc();
    if (request.use_async_commit()) {
      lock.secondaries = 0;
      for (const std::string& key : request.secondaries()) *lock.secondaries += Hash64(Row(key));
    }
    for (const kvrpcpb::Mutation& each : request.mutations()) {
      if (each.op() == kvrpcpb::CheckNotExists) continue;
      const bool puts = each.op() == kvrpcpb::Put || each.op() == kvrpcpb::Insert;
      lock.kind = puts ? LockKind::kPut : each.op() == kvrpcpb::Del ? LockKind::kDelete : LockKind::kLock;
      lock.value = puts ? Hash64(each.value()) : 0;
      AddLock(request.start_version(), each.key(), lock);
    }
  }
  void Read(const kvrpcpb::PessimisticLockRequest& request) {
    const AskedLock lock = TermsOf(request);
    for (const kvrpcpb::Mutation& each : request.mutations()) AddLock(request.start_version(), each.key(), lock);
  }
  void Read(const kvrpcpb::TxnHeartBeatRequest& request) {
    Raise(About(request.start_version(), Row(request.primary_lock())).longest_ttl_ms, request.advise_lock_ttl());
  }
  void Read(const kvrpcpb::CommitRequest& request) {
    for (const std::string& key : request.keys()) End(request.start_version(), Row(key), request.commit_version());
  }
  void Read(const kvrpcpb::BatchRollbackRequest& request) {
    for (const std::string& key : request.keys()) End(request.start_version(), Row(key), 0);
  }
  void Read(const kvrpcpb::PessimisticRollbackRequest& request) {
    for (Bytes& row : RowsOrAll(request)) {
      Raise(About(request.start_version(), std::move(row)).unlocks_up_to, Timestamp(request.for_update_ts()));
    }
  }
  void Read(const kvrpcpb::ResolveLockRequest& request) {
    for (const Bytes& row : RowsOrAll(request)) {
      for (const kvrpcpb::TxnInfo& each : request.txn_infos()) End(each.txn(), row, each.status());
      if (request.txn_infos().empty()) End(request.start_version(), row, request.commit_version());
    }
  }
  void Read(const kvrpcpb::CleanupRequest& request) {
    const Timestamp now = request.current_ts() == 0 ? txn::kNewest : Timestamp(request.current_ts());
    EndIfExpired(request.start_version(), request.key(), now, true);
  }
  void Read(const kvrpcpb::CheckTxnStatusRequest& request) {
    EndIfExpired(request.lock_ts(), request.primary_key(), Timestamp(request.current_ts()),
                 request.rollback_if_not_exist());
  }
  void Read(const kvrpcpb::CheckSecondaryLocksRequest& request) {
    for (const std::string& key : request.keys()) {
      Asked& asked = About(request.start_version(), Row(key));
      asked.bars = true;
      asked.unlocks_up_to = txn::kNewest;
    }
  }

  template <class Value>
  static void Raise(Value& value, std::type_identity_t<Value> to) {
    value = std::max(value, to);
  }
  /// Without keys a request is about its whole keyspace. Some clients of API V2 do not say which that is.
  template <class Request>
  std::vector<Bytes> RowsOrAll(const Request& request) const {
    if (request.keys().empty()) return {is_v2() && context_->keyspace_id() == 0 ? Bytes() : Row("")};
    std::vector<Bytes> rows;
    for (const std::string& key : request.keys()) rows.push_back(Row(key));
    return rows;
  }
  void End(uint64_t start, Bytes row, uint64_t commit) {
    Asked& asked = About(start, std::move(row));
    asked.rolls_back |= commit == 0;
    asked.commits.emplace(commit);
    asked.unlocks_up_to = txn::kNewest;
  }
  void EndIfExpired(uint64_t start, ByteView key, Timestamp now, bool bars) {
    Asked& asked = About(start, Row(key));
    Raise(asked.expires_by, now);
    asked.bars |= bars;
  }

  Name name() const {
    const kvrpcpb::WriteName& given = context_->write_name();
    return given.number() == 0 ? Name() : Name(given.random(), given.number());
  }
  Bytes RawRow(ByteView key) const { return is_v2() ? Memcomparable(key) : RowKey(KeyMode::kRaw, Keyspace(), key); }
  void AddRaw(ByteView family, ByteView key, const std::string* value, uint64_t ttl_s) {
    Bytes row = RawRow(key);
    if (!family.empty() && family != "default") row += family.front();
    audit_.raw_changes_[{name(), std::move(row)}].push_back(
        {.value = value == nullptr ? std::nullopt : std::optional(Hash64(*value)),
         .ttl_s = ttl_s,
         .known_ms = known_ms_});
  }
  void Read(const kvrpcpb::RawPutRequest& request) {
    AddRaw(request.cf(), request.key(), &request.value(), request.ttl());
  }
  void Read(const kvrpcpb::RawBatchPutRequest& request) {
    for (int i = 0; i < request.pairs_size(); ++i) {
      const uint64_t ttl_s = request.ttls().empty() ? 0 : request.ttls(std::min(i, request.ttls_size() - 1));
      AddRaw(request.cf(), request.pairs(i).key(), &request.pairs(i).value(), ttl_s);
    }
  }
  void Read(const kvrpcpb::RawCASRequest& request) {
    AddRaw(request.cf(), request.key(), request.delete_() ? nullptr : &request.value(), request.ttl());
  }
  void Read(const kvrpcpb::RawDeleteRequest& request) { AddRaw(request.cf(), request.key(), nullptr, 0); }
  void Read(const kvrpcpb::RawBatchDeleteRequest& request) {
    for (const std::string& key : request.keys()) AddRaw(request.cf(), key, nullptr, 0);
  }
  void Read(const kvrpcpb::RawDeleteRangeRequest& request) {
    KeySpan rows{.begin = RawRow(request.start_key()), .end = {}};
    rows.end = RowsOfKeyspace(KeyMode::kRaw, KeyspaceOfRow(rows.begin)).end;
    if (!request.end_key().empty()) rows.end = std::min(rows.end, RawRow(request.end_key()));
    audit_.raw_ranges_.insert({name(), {std::move(rows), request.cf().empty() ? "default" : request.cf()}});
  }

  RequestAudit& audit_;
  std::string_view method_;
  uint64_t known_ms_;
  const kvrpcpb::Context* context_ = nullptr;
};

void RequestAudit::OnRequest(std::string_view method, const google::protobuf::Message& request, uint64_t known_ms) {
  OnClock(known_ms);
  Reader(*this, method, known_ms)
      .ReadOneOf<kvrpcpb::PrewriteRequest, kvrpcpb::PessimisticLockRequest, kvrpcpb::TxnHeartBeatRequest,
                 kvrpcpb::CommitRequest, kvrpcpb::BatchRollbackRequest, kvrpcpb::PessimisticRollbackRequest,
                 kvrpcpb::ResolveLockRequest, kvrpcpb::CleanupRequest, kvrpcpb::CheckTxnStatusRequest,
                 kvrpcpb::CheckSecondaryLocksRequest, kvrpcpb::RawPutRequest, kvrpcpb::RawBatchPutRequest,
                 kvrpcpb::RawCASRequest, kvrpcpb::RawDeleteRequest, kvrpcpb::RawBatchDeleteRequest,
                 kvrpcpb::RawDeleteRangeRequest>(request);
}

bool RequestAudit::WasAsked(Timestamp start, ByteView key, const std::function<bool(const Asked&)>& holds) const {
  const auto about = [&](Bytes row) {
    const auto asked = transactions_.find({start, std::move(row)});
    return asked != transactions_.end() && holds(asked->second);
  };
  return about(Bytes(key)) || about(RowKey(KeyMode::kTransactional, KeyspaceOfRow(key), "")) || about(Bytes());
}

uint64_t RequestAudit::HashOfPut(ByteView key, Timestamp start, const std::optional<Bytes>& short_value) const {
  const Bytes* const value = short_value ? &*short_value : versions_.LongValue(key, start);
  return value == nullptr ? 0 : Hash64(*value);
}

void RequestAudit::OnLock(ByteView key, const txn::LockRecord& lock) {
  const uint64_t value = lock.kind == LockKind::kPut ? HashOfPut(key, lock.start, lock.value) : 0;
  const uint64_t primary = Hash64(lock.primary);
  uint64_t secondaries = 0;
  for (const Bytes& each : lock.secondaries) secondaries += Hash64(each);
  // Heartbeats prolong a lock, readers push its commit, and a fair lock may be taken as of a later timestamp.
  const auto grants = [&](const AskedLock& asked) {
    return asked.kind == lock.kind && asked.value == value && asked.primary == primary && asked.ttl_ms <= lock.ttl_ms &&
           asked.min_commit <= lock.min_commit &&
           (lock.prewritten() ? asked.for_update == lock.for_update : asked.for_update <= lock.for_update) &&
           (!lock.async_commit ||
            (lock.primary == key ? asked.secondaries == secondaries : asked.secondaries.has_value()));
  };
  const auto explains = [&](const Asked& asked) {
    return lock.ttl_ms <= asked.longest_ttl_ms && std::ranges::any_of(asked.locks, grants);
  };
  if (WasAsked(lock.start, key, explains)) return;
  Reject("lock", key,
         fmt::format("start_ts {} gets a lock with a ttl of {} ms, for_update_ts {} and min_commit_ts {}",
                     lock.start.value(), lock.ttl_ms, lock.for_update.value(), lock.min_commit.value()));
}

void RequestAudit::OnRecord(ByteView key, Timestamp at, const txn::CommitRecord& record) {
  if (record.kind == CommitKind::kRollback || record.overlapped_rollback) OnRollback(key, at);
  if (record.kind == CommitKind::kRollback || versions_.OutcomeOn(key, record.start) == at) return;
  const bool puts = record.kind == CommitKind::kPut;
  const LockKind kind = puts ? LockKind::kPut : record.changes() ? LockKind::kDelete : LockKind::kLock;
  const uint64_t value = puts ? HashOfPut(key, record.start, record.value) : 0;
  const auto commits_at_once = [&](const AskedLock& asked) {
    return asked.one_phase && asked.kind == kind && asked.value == value && asked.min_commit <= at;
  };
  const txn::LockRecord* const lock = versions_.UndecidedLock(key);
  const bool is_prewritten = lock != nullptr && lock->start == record.start && lock->prewritten();
  const auto explains = [&](const Asked& asked) {
    if (!is_prewritten) return std::ranges::any_of(asked.locks, commits_at_once);
    // A request that names a committed primary gives the other keys that commit's timestamp, whichever it has itself.
    const bool follows_primary = !asked.commits.empty() && *asked.commits.rbegin() != Timestamp() &&
                                 versions_.OutcomeOn(lock->primary, record.start) == at;
    return (asked.commits.contains(at) || follows_primary) && lock->kind == kind && lock->value == record.value;
  };
  if (WasAsked(record.start, key, explains)) return;
  // A store commits the Redis commands that it runs itself without a request. The Redis workload judges those.
  const Result<RowKeyParts> parts = ParseRowKey(key);
  if (!is_prewritten && parts.ok() && parts->user_key.starts_with("redis/")) return;
  Reject("commit", key, fmt::format("start_ts {} commits with commit_ts {}", record.start.value(), at.value()));
}

void RequestAudit::OnRollback(ByteView key, Timestamp start) {
  const txn::LockRecord* const lock = versions_.UndecidedLock(key);
  const auto explains = [&](const Asked& asked) {
    if (asked.rolls_back) return true;
    if (lock == nullptr || lock->start != start) return asked.bars || versions_.OutcomeOn(key, start) == Timestamp();
    const uint64_t age_ms = PhysicalMs(std::max(asked.expires_by, start)) - PhysicalMs(start);
    return asked.expires_by == txn::kNewest || age_ms > lock->ttl_ms ||
           (!lock->prewritten() && lock->for_update <= asked.unlocks_up_to);
  };
  if (!WasAsked(start, key, explains))
    Reject("rollback", key, fmt::format("start_ts {} is rolled back", start.value()));
}

bool RequestAudit::MayDelete(const Name& name, ByteView key) {
  const auto present = raw_expiries_s_.find(key);
  if (present == raw_expiries_s_.end()) return true;
  const uint64_t expires_s = raw_expiries_s_.extract(present).mapped();
  if (expires_s != 0 && expires_s <= ReachedMs() / 1000) return true;
  const auto [first, behind] = raw_ranges_.equal_range(name);
  return std::any_of(first, behind, [key](const auto& entry) {
    const auto& [rows, family] = entry.second;
    return rows.Contains(key) && family == RawFamilyName(RawFamilyOf(key));
  });
}

void RequestAudit::OnRawChange(const WriteId& id, ByteView key, std::optional<ByteView> stored) {
  const Name name = id.named() ? Name(id.session.random, id.number) : Name();
  if (!stored && MayDelete(name, key)) return;
  const Result<RawValue> raw = stored ? DecodeRawValue(*stored) : RawValue();
  if (!raw.ok()) return Reject("raw", key, "a malformed value is written");
  const std::optional<uint64_t> value = stored ? std::optional(Hash64(raw->value)) : std::nullopt;
  if (stored) raw_expiries_s_[Bytes(key)] = raw->expires_s;
  // The time to live counts from a moment between the arrival and now, rounded up to a second.
  const auto explains = [&](const AskedRawChange& asked) {
    if (asked.value != value) return false;
    if (!value || asked.ttl_s == 0) return raw->expires_s == 0;
    if (raw->expires_s <= asked.ttl_s) return false;
    const uint64_t from_s = raw->expires_s - asked.ttl_s;
    return from_s >= (asked.known_ms + 999) / 1000 && from_s <= (ReachedMs() + 999) / 1000;
  };
  const auto asked = raw_changes_.find({name, Bytes(key)});
  if (asked != raw_changes_.end() && std::any_of(asked->second.rbegin(), asked->second.rend(), explains)) return;
  Reject(
      "raw", key,
      stored ? fmt::format("{} is put with the expiry {}", TracedValue(raw->value), raw->expires_s) : "it is deleted");
}

void RequestAudit::Reject(const char* kind, ByteView key, const std::string& text) const {
  if (versions_.IsExempt(key)) return;
  report_(kInvariant, fmt::format("{}: {}, but no request has asked for that", TracedKey(key), text), kind);
}

}  // namespace orrery::faults
