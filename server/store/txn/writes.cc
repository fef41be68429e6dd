#include <algorithm>
#include <set>

#include "api/keys/txn_value.h"
#include "runtime/base/error_site.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"
#include "server/store/region_error.h"
#include "server/store/txn/txn_service.h"

// The transactional writes of a store: requests become terms, refusals become errors.

namespace orrery {
namespace {

constexpr ErrorSite kLocalCommitErrors("error.txn.local_commit", {StatusCode::kBusy, StatusCode::kUnavailable,
                                                                  StatusCode::kNotLeader, StatusCode::kUnknownOutcome});
constexpr ErrorSite kLocalOutcomeErrors("error.txn.local_outcome", {StatusCode::kUnknownOutcome});

using txn::KeyMutation;
using txn::PrewriteTerms;
using txn::Refusal;
using Pessimistic = kvrpcpb::PrewriteRequest;

Status Invalid(std::string why) {
  return Status(StatusCode::kInvalidArgument, std::move(why));
}

Result<KeyMutation::Kind> KindOf(kvrpcpb::Op op) {
  switch (op) {
    case kvrpcpb::Op::Put: return KeyMutation::Kind::kPut;
    case kvrpcpb::Op::Del: return KeyMutation::Kind::kDelete;
    case kvrpcpb::Op::Lock: return KeyMutation::Kind::kLock;
    case kvrpcpb::Op::Insert: return KeyMutation::Kind::kInsert;
    case kvrpcpb::Op::CheckNotExists: return KeyMutation::Kind::kCheckMissing;
    default: return Invalid("operation " + std::to_string(op) + " cannot be prewritten");
  }
}

txn::Assertion AssertionOf(const kvrpcpb::Mutation& mutation, kvrpcpb::AssertionLevel level) {
  if (level == kvrpcpb::AssertionLevel::Off || mutation.assertion() == kvrpcpb::Assertion::None) {
    return txn::Assertion::kNone;
  }
  return mutation.assertion() == kvrpcpb::Assertion::Exist ? txn::Assertion::kExists : txn::Assertion::kMissing;
}

/// What a transaction relies on at the key with this index.
KeyMutation::Relies ReliesOn(const kvrpcpb::PrewriteRequest& request, int index) {
  if (request.for_update_ts() == 0) {
    return request.skip_constraint_check() ? KeyMutation::Relies::kOthers : KeyMutation::Relies::kNothing;
  }
  const int action = index < request.pessimistic_actions_size() ? request.pessimistic_actions(index)
                                                                : Pessimistic::SKIP_PESSIMISTIC_CHECK;
  if (action == Pessimistic::DO_PESSIMISTIC_CHECK) return KeyMutation::Relies::kLock;
  return action == Pessimistic::DO_CONSTRAINT_CHECK ? KeyMutation::Relies::kNothing : KeyMutation::Relies::kOthers;
}

/// Every lock holds a copy of the primary key, so a small request could otherwise take gigabytes of memory.
Status CheckPrimaryCopies(ByteView primary, int locks) {
  constexpr size_t kCopiedBytesMax = size_t{64} << 20;
  if (primary.size() * static_cast<size_t>(locks) <= kCopiedBytesMax) return Status::Ok();
  return Status(StatusCode::kTooLarge, std::to_string(locks) + " locks with a primary key of " +
                                           std::to_string(primary.size()) + " bytes are too many for one request");
}

/// Takes the values out of `request`.
Result<std::vector<KeyMutation>> MutationsOf(kvrpcpb::PrewriteRequest& request, const TxnKeys& keys) {
  if (request.mutations().empty()) return Invalid("the request has no mutations to prewrite");
  ORRERY_RETURN_IF_ERROR(CheckPrimaryCopies(request.primary_lock(), request.mutations_size()));
  // Nobody could resolve a lock that names an invalid secondary.
  for (const std::string& secondary : request.secondaries()) ORRERY_RETURN_IF_ERROR(CheckTxnKey(secondary));
  std::vector<KeyMutation> mutations;
  mutations.reserve(static_cast<size_t>(request.mutations_size()));
  std::set<Bytes> seen;
  for (int i = 0; i < request.mutations_size(); ++i) {
    kvrpcpb::Mutation& asked = *request.mutable_mutations(i);
    YieldAfterWork(1 + WorkOfBytes(asked.value().size()));
    ORRERY_RETURN_IF_ERROR(CheckTxnKey(asked.key()));
    ORRERY_RETURN_IF_ERROR(ValidateTxnValue(asked.key(), asked.value()));
    ORRERY_ASSIGN_OR_RETURN(const KeyMutation::Kind kind, KindOf(asked.op()));
    mutations.push_back({.kind = kind,
                         .row_key = keys.Row(asked.key()),
                         .value = std::move(*asked.mutable_value()),
                         .assertion = AssertionOf(asked, request.assertion_level()),
                         .relies = ReliesOn(request, i)});
    if (!seen.insert(mutations.back().row_key).second) return Invalid("a key is listed twice");
  }
  for (const auto& constraint : request.for_update_ts_constraints()) {
    if (constraint.index() >= mutations.size())
      return Invalid("a constraint refers to a key that is not in the request");
    mutations[constraint.index()].locked_as_of = Timestamp(constraint.expected_for_update_ts());
  }
  ClearInSlices(seen);
  return mutations;
}

PrewriteTerms TermsOf(const kvrpcpb::PrewriteRequest& request, const TxnKeys& keys) {
  PrewriteTerms terms{.primary = keys.Row(request.primary_lock()),
                      .start = Timestamp(request.start_version()),
                      .for_update = Timestamp(request.for_update_ts()),
                      .ttl_ms = request.lock_ttl(),
                      .transaction_size = request.txn_size(),
                      .min_commit = Timestamp(request.min_commit_ts()),
                      .max_commit = Timestamp(request.max_commit_ts()),
                      .async_commit = request.use_async_commit(),
                      .one_phase = request.try_one_pc()};
  for (const std::string& secondary : request.secondaries()) terms.secondaries.push_back(keys.Row(secondary));
  return terms;
}

/// Whether the transaction has no other keys, as far as the request tells: the Rust client, and whatever is built on
/// it, names the primary and all secondaries in every request, whichever keys this one is for.
bool HasAllKeys(const PrewriteTerms& terms, const std::vector<KeyMutation>& mutations) {
  std::set<ByteView> keys;
  for (const KeyMutation& mutation : mutations) {
    YieldAfterWork(2);
    keys.insert(mutation.row_key);
  }
  const bool all = keys.contains(terms.primary) && std::all_of(terms.secondaries.begin(), terms.secondaries.end(),
                                                               [&](const Bytes& key) { return keys.contains(key); });
  ClearInSlices(keys);
  return all;
}

constexpr TunableSize kUnlockedAtOnce("size.server.txn.unlocked_keys", 256);

/// Clients wait longer by asking again: in between they look whether whoever has the lock is still alive.
constexpr TunableDuration kLockPatience("timeout.server.txn.lock_wait", seconds(1), milliseconds(5));

/// Zero: the longest; negative: not at all.
Duration WaitOf(int64_t timeout_ms) {
  if (timeout_ms < 0) return Duration(0);
  return timeout_ms == 0 ? kLockPatience.Get()
                         : std::min<Duration>(kLockPatience.Get(), milliseconds(std::min<int64_t>(timeout_ms, 1000)));
}

Result<txn::LockRequest> LockRequestOf(const kvrpcpb::PessimisticLockRequest& request, const TxnKeys& keys,
                                       Instant now) {
  if (request.mutations().empty()) return Invalid("the request has no keys to lock");
  ORRERY_RETURN_IF_ERROR(CheckPrimaryCopies(request.primary_lock(), request.mutations_size()));
  txn::LockRequest wanted;
  wanted.terms = {.primary = keys.Row(request.primary_lock()),
                  .start = Timestamp(request.start_version()),
                  .for_update = Timestamp(request.for_update_ts()),
                  .ttl_ms = request.lock_ttl(),
                  .min_commit = Timestamp(request.min_commit_ts()),
                  .only_if_exists = request.lock_only_if_exists(),
                  .despite_conflict = request.wake_up_mode() == kvrpcpb::WakeUpModeForceLock};
  wanted.return_values = request.return_values();
  wanted.wait_until = now + WaitOf(request.wait_timeout());
  wanted.tag = request.context().resource_group_tag();
  std::set<Bytes> seen;
  wanted.keys.reserve(static_cast<size_t>(request.mutations_size()));
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    YieldAfterWork(2);
    ORRERY_RETURN_IF_ERROR(CheckTxnKey(mutation.key()));
    if (mutation.op() != kvrpcpb::Op::PessimisticLock) return Invalid("only exclusive pessimistic locks can be taken");
    if (!seen.insert(mutation.key()).second) return Invalid("a key is listed twice");
    wanted.keys.push_back(
        {.row_key = keys.Row(mutation.key()), .must_miss = mutation.assertion() == kvrpcpb::Assertion::NotExist});
  }
  ClearInSlices(seen);
  return wanted;
}

/// With fair locking clients expect a result for every key, also beside an error.
void AddFairLockResults(const txn::LockAnswer& answer, size_t key_count, kvrpcpb::PessimisticLockResponse& response) {
  if (answer.refusal) {
    for (size_t i = 0; i < key_count; ++i) response.add_results()->set_type(kvrpcpb::LockResultFailed);
  }
  for (const txn::LockedKey& key : answer.keys) {
    kvrpcpb::PessimisticLockKeyResult& result = *response.add_results();
    result.set_type(key.conflict == Timestamp() ? kvrpcpb::LockResultNormal : kvrpcpb::LockResultLockedWithConflict);
    result.set_locked_with_conflict_ts(key.conflict.value());
    result.set_existence(key.exists);
    result.set_value(key.value);
  }
}

/// Where the transaction has pessimistic locks that were taken as of `for_update` or before: some at a time, from
/// `next` on. Suspends.
Result<std::vector<Bytes>> PessimisticLocksOf(Timestamp start, Timestamp for_update, const RegionSnapshot& snapshot,
                                              const Bytes& next) {
  std::vector<Bytes> rows;
  const std::unique_ptr<EngineIterator> row = snapshot.Scan(ColumnFamily::kLock, next, "");
  for (row->SeekToFirst(); row->Valid() && !kUnlockedAtOnce.ReachedBy(rows.size()); row->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const txn::LockRecord lock, txn::DecodeLock(row->value()));
    if (lock.start == start && !lock.prewritten() && lock.for_update <= for_update) rows.emplace_back(row->key());
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  return rows;
}

}  // namespace

Status TxnService::CheckGiven(const TxnCall& call, uint64_t timestamp, const char* what) {
  return given_.Check(Timestamp(timestamp), what, call.deadline);
}

Result<std::vector<Bytes>> TxnCall::Rows(const google::protobuf::RepeatedPtrField<std::string>& named) {
  if (named.empty()) return Invalid("the request has no keys");
  std::vector<Bytes> rows;
  std::set<ByteView> seen;
  rows.reserve(static_cast<size_t>(named.size()));
  for (const std::string& key : named) {
    YieldAfterWork(2);
    ORRERY_RETURN_IF_ERROR(CheckTxnKey(key));
    if (seen.insert(key).second) rows.push_back(keys.Row(key));
  }
  ClearInSlices(seen);
  row_key = rows.front();
  return rows;
}

Status TxnService::CheckBelowMaximum(const TxnCall& call, uint64_t timestamp, const char* what) {
  if (Timestamp(timestamp) == txn::kNewest)
    return Invalid(std::string(what) + " is the maximum value, which only reads may use");
  return CheckGiven(call, timestamp, what);
}

Status TxnService::CheckStart(const TxnCall& call, uint64_t start) {
  if (start == 0) return Invalid("the transaction has no start timestamp");
  return CheckBelowMaximum(call, start, "the start timestamp");
}

Status TxnService::CheckCommit(const TxnCall& call, uint64_t start, uint64_t commit) {
  if (commit <= start) return Invalid("the commit timestamp is not after the start");
  return CheckBelowMaximum(call, commit, "the commit timestamp");
}

Status TxnService::Prewrite(TxnCall& call, kvrpcpb::PrewriteRequest& request, kvrpcpb::PrewriteResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckStart(call, request.start_version()));
  ORRERY_RETURN_IF_ERROR(CheckTxnKey(request.primary_lock()));
  ORRERY_RETURN_IF_ERROR(CheckBelowMaximum(call, request.for_update_ts(), "the for-update timestamp"));
  ORRERY_RETURN_IF_ERROR(CheckBelowMaximum(call, request.min_commit_ts(), "the minimum commit timestamp"));
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyMutation> mutations, MutationsOf(request, call.keys));
  call.row_key = mutations.front().row_key;
  PrewriteTerms terms = TermsOf(request, call.keys);
  // In one phase a part would be committed alone.
  terms.one_phase = terms.one_phase && HasAllKeys(terms, mutations);
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  // Whoever has locked the keys before was counted then, and keeps others waiting.
  if (request.for_update_ts() == 0) {
    std::vector<ByteView> row_keys;
    for (const KeyMutation& mutation : mutations) row_keys.push_back(mutation.row_key);
    ORRERY_RETURN_IF_ERROR(call.Admit(store_, traffic_, Access::kWrite, row_keys));
  }
  ORRERY_ASSIGN_OR_RETURN([[maybe_unused]] const Admission::Ticket ticket, AdmitBytes(call, mutations));
  ORRERY_ASSIGN_OR_RETURN(const txn::PrewriteAnswer answer,
                          commands_.Prewrite(call.region(), terms, std::move(mutations), call.deadline));
  if (answer.refusals.empty()) ORRERY_PROBE(runtime_.probes, "server.txn.prewritten");
  if (answer.one_phase_commit != Timestamp()) ORRERY_PROBE(runtime_.probes, "server.txn.one_phase_commit");
  if (answer.min_commit != Timestamp()) ORRERY_PROBE(runtime_.probes, "server.txn.async_prewrite");
  const Timestamp chosen = std::max(answer.min_commit, answer.one_phase_commit);
  const uint64_t own = std::max({request.min_commit_ts(), request.start_version() + 1, request.for_update_ts() + 1});
  // Somebody's read has pushed it.
  if (chosen.value() > own && !leaders_.IsVisible(chosen)) ORRERY_RETURN_IF_ERROR(given_.AwaitVisible(chosen));
  for (const Refusal& refusal : answer.refusals) *response.add_errors() = ToProto(refusal, call.keys);
  response.set_min_commit_ts(answer.min_commit.value());
  response.set_one_pc_commit_ts(answer.one_phase_commit.value());
  return Status::Ok();
}

Status TxnService::CommitLocally(RegionId region, const PrewriteTerms& terms, std::vector<KeyMutation> mutations,
                                 bool frees_space, Deadline deadline) {
  ORRERY_ASSERT(terms.one_phase && terms.one_phase_only);
  ORRERY_RETURN_IF_ERROR(kLocalCommitErrors.Draw());
  kvrpcpb::Context context;
  context.set_region_id(region.value());
  if (frees_space) context.set_disk_full_opt(kvrpcpb::AllowedOnAlmostFull);
  ORRERY_ASSIGN_OR_RETURN([[maybe_unused]] const Admission::Ticket ticket,
                          AdmitBytes({.context = context, .deadline = deadline, .keys = {}, .row_key = {}}, mutations));
  ORRERY_ASSIGN_OR_RETURN(const txn::PrewriteAnswer answer,
                          commands_.Prewrite(region, terms, std::move(mutations), deadline));
  if (!answer.refusals.empty()) {
    const bool is_overtaken = answer.refusals.front().kind == Refusal::Kind::kConflict;
    return is_overtaken ? Status(StatusCode::kConflict, "another transaction has written one of the keys")
                        : Status(StatusCode::kUnavailable, "the keys cannot be committed in one phase");
  }
  ORRERY_RETURN_IF_ERROR(kLocalOutcomeErrors.Draw());
  return leaders_.IsVisible(answer.one_phase_commit) ? Status::Ok() : given_.AwaitVisible(answer.one_phase_commit);
}

Status TxnService::PessimisticLock(TxnCall& call, const kvrpcpb::PessimisticLockRequest& request,
                                   kvrpcpb::PessimisticLockResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckStart(call, request.start_version()));
  ORRERY_RETURN_IF_ERROR(CheckTxnKey(request.primary_lock()));
  ORRERY_RETURN_IF_ERROR(CheckBelowMaximum(call, request.for_update_ts(), "the for-update timestamp"));
  ORRERY_RETURN_IF_ERROR(CheckBelowMaximum(call, request.min_commit_ts(), "the minimum commit timestamp"));
  // One before the start is allowed: then the transaction conflicts with whoever committed since.
  ORRERY_ASSIGN_OR_RETURN(const txn::LockRequest wanted, LockRequestOf(request, call.keys, runtime_.clock.Now()));
  call.row_key = wanted.keys.front().row_key;
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  std::vector<ByteView> row_keys;
  for (const auto& key : wanted.keys) row_keys.push_back(key.row_key);
  ORRERY_RETURN_IF_ERROR(call.Admit(store_, traffic_, Access::kWrite, row_keys));
  ORRERY_ASSIGN_OR_RETURN(const txn::LockAnswer answer, commands_.Lock(call.region(), wanted, call.deadline));
  if (answer.refusal) *response.add_errors() = ToProto(*answer.refusal, call.keys);
  if (wanted.terms.despite_conflict) {
    AddFairLockResults(answer, wanted.keys.size(), response);
    return Status::Ok();
  }
  for (const txn::LockedKey& key : answer.keys) {
    if (request.return_values()) response.add_values(key.value);
    if (request.return_values() || request.check_existence()) response.add_not_founds(!key.exists);
  }
  return Status::Ok();
}

Status TxnService::PessimisticRollback(TxnCall& call, const kvrpcpb::PessimisticRollbackRequest& request,
                                       kvrpcpb::PessimisticRollbackResponse&) {
  ORRERY_RETURN_IF_ERROR(CheckStart(call, request.start_version()));
  const Timestamp start(request.start_version());
  const Timestamp for_update(request.for_update_ts());
  std::vector<Bytes> rows;
  if (!request.keys().empty()) {
    ORRERY_ASSIGN_OR_RETURN(rows, call.Rows(request.keys()));
  }
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  if (!rows.empty()) return commands_.Unlock(call.region(), start, for_update, rows, call.deadline);
  // Whoever has found the transaction's client dead means all its locks in the region.
  Bytes next;
  while (true) {
    {
      ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot, reads_.TakeSnapshot(call, txn::kNewest));
      ORRERY_ASSIGN_OR_RETURN(rows, PessimisticLocksOf(start, for_update, snapshot, next));
    }
    if (rows.empty()) return Status::Ok();
    next = rows.back() + '\0';
    std::erase_if(rows, [&call](const Bytes& row) { return !call.MayWrite(row); });
    if (rows.empty()) continue;
    ORRERY_RETURN_IF_ERROR(commands_.Unlock(call.region(), start, for_update, rows, call.deadline));
  }
}

Status TxnService::TxnHeartBeat(TxnCall& call, const kvrpcpb::TxnHeartBeatRequest& request,
                                kvrpcpb::TxnHeartBeatResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckStart(call, request.start_version()));
  ORRERY_RETURN_IF_ERROR(CheckTxnKey(request.primary_lock()));
  ORRERY_RETURN_IF_ERROR(CheckBelowMaximum(call, request.min_commit_ts(), "the minimum commit timestamp"));
  call.row_key = call.keys.Row(request.primary_lock());
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  ORRERY_ASSIGN_OR_RETURN(
      const txn::Decided<txn::TransactionStatus> decided,
      commands_.Heartbeat(call.region(), Timestamp(request.start_version()), request.advise_lock_ttl(),
                          Timestamp(request.min_commit_ts()), call.row_key, call.deadline));
  if (const Refusal* refusal = std::get_if<Refusal>(&decided)) {
    *response.mutable_error() = ToProto(*refusal, call.keys);
  } else {
    response.set_lock_ttl(std::get<txn::TransactionStatus>(decided).lock->ttl_ms);
  }
  return Status::Ok();
}

}  // namespace orrery
