#include "server/store/access/request_keys.h"

#include "api/access/access_denied.h"
#include "api/feed_scope.h"
#include "api/keys/keys.h"
#include "api/proto/feedpb.pb.h"
#include "server/store/txn/messages.h"

namespace orrery {
namespace {

constexpr Permissions kMayReadAndWrite = kMayRead | kMayWrite;
constexpr size_t kModeAndKeyspaceBytes = 4;

/// The raw keys of one request, as RawKeys interprets them.
class RawGrants {
 public:
  RawGrants(const Rights& rights, const kvrpcpb::Context& context)
      : rights_(rights), v2_(context.api_version() == kvrpcpb::APIVersion::V2) {}

  Status Key(ByteView key, Permissions wanted) const {
    ORRERY_ASSIGN_OR_RETURN(const DataScope scope, ScopeOf(key));
    return rights_.CheckKey(scope, Bare(key), wanted);
  }

  Status Range(ByteView begin, ByteView end, Permissions wanted) const {
    ORRERY_ASSIGN_OR_RETURN(const DataScope scope, ScopeOf(begin));
    // A range of API V2 ends with the keyspace that it begins in.
    const bool ends_within = !v2_ || end.starts_with(begin.substr(0, kModeAndKeyspaceBytes));
    return rights_.CheckRange(scope, Bare(begin), ends_within ? Bare(end) : ByteView(), wanted);
  }

  /// Of a scan, whose start is its upper bound if it is reversed.
  template <class Bounds>
  Status Scan(const Bounds& bounds, bool reverse) const {
    return reverse ? Range(bounds.end_key(), bounds.start_key(), kMayRead)
                   : Range(bounds.start_key(), bounds.end_key(), kMayRead);
  }

 private:
  ByteView Bare(ByteView key) const { return v2_ ? key.substr(kModeAndKeyspaceBytes) : key; }

  Result<DataScope> ScopeOf(ByteView key) const {
    DataScope scope{.kind = DataKind::kRaw};
    if (!v2_) return scope;
    if (key.size() < kModeAndKeyspaceBytes || key.front() != static_cast<char>(KeyMode::kRaw)) {
      return Status(StatusCode::kInvalidArgument, "key does not begin with the raw mode and a keyspace of API V2");
    }
    for (size_t i = 1; i < kModeAndKeyspaceBytes; ++i) scope.id = scope.id << 8 | static_cast<uint8_t>(key[i]);
    return scope;
  }

  const Rights& rights_;
  bool v2_;
};

ByteView NamedKey(const std::string& key) {
  return key;
}
template <class Pair>
ByteView NamedKey(const Pair& pair) {
  return pair.key();
}

template <class Request, class Keys>
Status CheckEachRawKey(const Rights& rights, const Request& request, const Keys& keys, Permissions wanted) {
  const RawGrants raw(rights, request.context());
  for (const auto& key : keys) ORRERY_RETURN_IF_ERROR(raw.Key(NamedKey(key), wanted));
  return Status::Ok();
}

template <class Request>
DataScope TxnScopeOf(const Request& request) {
  return {.kind = DataKind::kTransactional, .id = TxnKeys::Of(request.context()).keyspace().id};
}

template <class Request, class Keys>
Status CheckEachTxnKey(const Rights& rights, const Request& request, const Keys& keys, Permissions wanted) {
  const DataScope scope = TxnScopeOf(request);
  for (const auto& key : keys) ORRERY_RETURN_IF_ERROR(rights.CheckKey(scope, NamedKey(key), wanted));
  return Status::Ok();
}

/// Its outcome tells whether the key exists.
bool TestsExistence(const kvrpcpb::Mutation& mutation) {
  return mutation.op() == kvrpcpb::Op::Insert || mutation.op() == kvrpcpb::Op::CheckNotExists ||
         mutation.assertion() != kvrpcpb::Assertion::None;
}

template <class Request>
Status CheckLocking(const Rights& rights, const Request& request, bool returns_old_state) {
  const DataScope scope = TxnScopeOf(request);
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    const bool reads = returns_old_state || TestsExistence(mutation);
    ORRERY_RETURN_IF_ERROR(rights.CheckKey(scope, mutation.key(), reads ? kMayReadAndWrite : kMayWrite));
  }
  // Whoever resolves these locks writes to the primary.
  return rights.CheckKey(scope, request.primary_lock(), kMayWrite);
}

/// `keyspace`: nullopt for any.
Status CheckSomeTxnGrant(const Rights& rights, std::optional<uint32_t> keyspace, Permissions any_of) {
  if (rights.AllowsSome(DataKind::kTransactional, keyspace, any_of)) return Status::Ok();
  return AccessDenied("user " + rights.user() + (any_of == kMayWrite ? " has no write grant on" : " has no grant on") +
                      " transactional data" + (keyspace ? " in keyspace " + std::to_string(*keyspace) : ""));
}

}  // namespace

Status CheckKeys(const Rights& rights, const kvrpcpb::RawGetRequest& request) {
  return RawGrants(rights, request.context()).Key(request.key(), kMayRead);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawBatchGetRequest& request) {
  return CheckEachRawKey(rights, request, request.keys(), kMayRead);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawPutRequest& request) {
  return RawGrants(rights, request.context()).Key(request.key(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawBatchPutRequest& request) {
  return CheckEachRawKey(rights, request, request.pairs(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawDeleteRequest& request) {
  return RawGrants(rights, request.context()).Key(request.key(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawBatchDeleteRequest& request) {
  return CheckEachRawKey(rights, request, request.keys(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawScanRequest& request) {
  return RawGrants(rights, request.context()).Scan(request, request.reverse());
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawBatchScanRequest& request) {
  const RawGrants raw(rights, request.context());
  for (const kvrpcpb::KeyRange& range : request.ranges()) ORRERY_RETURN_IF_ERROR(raw.Scan(range, request.reverse()));
  return Status::Ok();
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawDeleteRangeRequest& request) {
  return RawGrants(rights, request.context()).Range(request.start_key(), request.end_key(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawGetKeyTTLRequest& request) {
  return RawGrants(rights, request.context()).Key(request.key(), kMayRead);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawCASRequest& request) {
  return RawGrants(rights, request.context()).Key(request.key(), kMayReadAndWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::RawChecksumRequest& request) {
  const RawGrants raw(rights, request.context());
  for (const kvrpcpb::KeyRange& range : request.ranges()) ORRERY_RETURN_IF_ERROR(raw.Scan(range, false));
  return Status::Ok();
}

Status CheckRawMutations(const Rights& rights, const kvrpcpb::PrewriteRequest& request) {
  return CheckEachRawKey(rights, request, request.mutations(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const feedpb::ChangesRequest& request) {
  ORRERY_ASSIGN_OR_RETURN(const FeedScope scope, FeedScopeOf(request.scope()));
  if (!scope.keyspace) return rights.CheckClusterAdmin();
  const DataScope data = scope.redis_database ? DataScope{.kind = DataKind::kRedis, .id = *scope.redis_database}
                                              : DataScope{.kind = DataKind::kTransactional, .id = scope.keyspace->id};
  return rights.CheckPrefix(data, scope.prefix, kMayRead);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::GetRequest& request) {
  return rights.CheckKey(TxnScopeOf(request), request.key(), kMayRead);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::BatchGetRequest& request) {
  return CheckEachTxnKey(rights, request, request.keys(), kMayRead);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::ScanRequest& request) {
  const DataScope scope = TxnScopeOf(request);
  return request.reverse() ? rights.CheckRange(scope, request.end_key(), request.start_key(), kMayRead)
                           : rights.CheckRange(scope, request.start_key(), request.end_key(), kMayRead);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::PrewriteRequest& request) {
  ORRERY_RETURN_IF_ERROR(CheckLocking(rights, request, false));
  return CheckEachTxnKey(rights, request, request.secondaries(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::CommitRequest& request) {
  return CheckEachTxnKey(rights, request, request.keys(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::BatchRollbackRequest& request) {
  return CheckEachTxnKey(rights, request, request.keys(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::TxnHeartBeatRequest& request) {
  return rights.CheckKey(TxnScopeOf(request), request.primary_lock(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::PessimisticLockRequest& request) {
  return CheckLocking(rights, request,
                      request.return_values() || request.check_existence() || request.lock_only_if_exists() ||
                          request.wake_up_mode() != kvrpcpb::WakeUpModeNormal);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::ScanLockRequest& request) {
  return rights.CheckRange(TxnScopeOf(request), request.start_key(), request.end_key(), kMayRead);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::DeleteRangeRequest& request) {
  return rights.CheckRange(TxnScopeOf(request), request.start_key(), request.end_key(), kMayAdminister);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::UnsafeDestroyRangeRequest& request) {
  return rights.CheckRange(TxnScopeOf(request), request.start_key(), request.end_key(), kMayAdminister);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::MvccGetByKeyRequest& request) {
  return rights.CheckKey(TxnScopeOf(request), request.key(), kMayRead);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::MvccGetByStartTsRequest& request) {
  return rights.CheckPrefix(TxnScopeOf(request), "", kMayRead);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::GetLockWaitInfoRequest& request) {
  return rights.CheckPrefix(TxnScopeOf(request), "", kMayRead);
}

Status CheckKeys(const Rights& rights, const coprocessor::Request& request) {
  const DataScope scope = TxnScopeOf(request);
  for (const coprocessor::KeyRange& range : request.ranges()) {
    ORRERY_RETURN_IF_ERROR(rights.CheckRange(scope, range.start(), range.end(), kMayRead));
  }
  return Status::Ok();
}

Status CheckKeys(const Rights& rights, const kvrpcpb::CleanupRequest& request) {
  return CheckSomeTxnGrant(rights, TxnScopeOf(request).id, kMayReadAndWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::CheckTxnStatusRequest& request) {
  return CheckSomeTxnGrant(rights, TxnScopeOf(request).id, kMayReadAndWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::CheckSecondaryLocksRequest& request) {
  return CheckSomeTxnGrant(rights, TxnScopeOf(request).id, kMayReadAndWrite);
}

/// Without keys some clients name no keyspace. The service then leaves out the locks of other keyspaces.
Status CheckKeys(const Rights& rights, const kvrpcpb::ResolveLockRequest& request) {
  if (request.keys().empty()) return CheckSomeTxnGrant(rights, std::nullopt, kMayReadAndWrite);
  return CheckSomeTxnGrant(rights, TxnScopeOf(request).id, kMayReadAndWrite);
}

/// Without keys the service leaves out the locks on keys that the caller may not write.
Status CheckKeys(const Rights& rights, const kvrpcpb::PessimisticRollbackRequest& request) {
  if (request.keys().empty()) return CheckSomeTxnGrant(rights, std::nullopt, kMayWrite);
  return CheckEachTxnKey(rights, request, request.keys(), kMayWrite);
}

Status CheckKeys(const Rights& rights, const kvrpcpb::ReadIndexRequest& /*request*/) {
  return rights.CheckClusterAdmin();
}

Status CheckKeys(const Rights& /*rights*/, const kvrpcpb::StoreSafeTSRequest& /*request*/) {
  return Status::Ok();
}

}  // namespace orrery
