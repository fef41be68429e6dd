#include "faults/trace/answer_promises.h"

#include <algorithm>

#include "api/proto/coprocessor.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "server/store/txn/messages.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {
namespace {

using Keys = AnswerAudit::Keys;

template <class Response>
bool IsRefusal(const Response& response) {
  if constexpr (requires { response.errors(); }) {
    if (!response.errors().empty()) return true;
  } else if constexpr (requires { response.has_error(); }) {
    if (response.has_error()) return true;
  } else if constexpr (requires { response.other_error(); }) {
    if (!response.other_error().empty()) return true;
  }
  return response.has_region_error();
}

/// Calls `judge` with every response of this type that is no refusal. A raw write borrows the request of a prewrite,
/// and is answered with another type.
template <class Response, class Judge>
AnswerJudge OnSuccess(Judge judge) {
  return [judge = std::move(judge)](const google::protobuf::Message& message) {
    const auto* const response = dynamic_cast<const Response*>(&message);
    if (response != nullptr && !IsRefusal(*response)) judge(*response);
  };
}

/// The keys of a request, which may be invalid until it has succeeded.
class AskedKeys {
 public:
  explicit AskedKeys(const kvrpcpb::Context& context) : keys_(TxnKeys::Of(context)) {}
  template <class Range>
  AskedKeys(const kvrpcpb::Context& context, const Range& keys)
      : keys_(TxnKeys::Of(context)), asked_(keys.begin(), keys.end()) {}

  void Add(const std::string& key) { asked_.push_back(key); }
  Keys Rows() const {
    Keys rows;
    rows.reserve(asked_.size());
    for (const Bytes& key : asked_) rows.push_back(keys_.Row(key));
    return rows;
  }

 private:
  TxnKeys keys_;
  Keys asked_;
};

AskedKeys OneKey(const kvrpcpb::Context& context, const std::string& key) {
  AskedKeys keys(context);
  keys.Add(key);
  return keys;
}

template <class Response>
AnswerJudge JudgeOfRead(const kvrpcpb::Context& context, uint64_t version, const PromiseSinks& to) {
  const bool may_follow = context.replica_read() || context.stale_read();
  const PromiseLedger::ReadKeeper keeper =
      may_follow ? to.ledger.LeaderOf(RegionId(context.region_id())) : PromiseLedger::ReadKeeper{to.store};
  return OnSuccess<Response>(
      [&ledger = to.ledger, keeper, at = Timestamp(version)](const Response&) { ledger.OnReadAnswered(keeper, at); });
}

AnswerJudge JudgeOf(const kvrpcpb::GetRequest& request, const PromiseSinks& to) {
  return JudgeOfRead<kvrpcpb::GetResponse>(request.context(), request.version(), to);
}

AnswerJudge JudgeOf(const kvrpcpb::BatchGetRequest& request, const PromiseSinks& to) {
  return JudgeOfRead<kvrpcpb::BatchGetResponse>(request.context(), request.version(), to);
}

AnswerJudge JudgeOf(const kvrpcpb::ScanRequest& request, const PromiseSinks& to) {
  if (request.limit() == 0 || (request.start_key() == request.end_key() && !request.end_key().empty())) return {};
  return JudgeOfRead<kvrpcpb::ScanResponse>(request.context(), request.version(), to);
}

AnswerJudge JudgeOf(const coprocessor::Request& request, const PromiseSinks& to) {
  return JudgeOfRead<coprocessor::Response>(request.context(), request.start_ts(), to);
}

AnswerJudge JudgeOf(const kvrpcpb::PrewriteRequest& request, const PromiseSinks& to) {
  AskedKeys written(request.context());
  AskedKeys checked(request.context());
  bool reads = false;
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    const bool only_checks = mutation.op() == kvrpcpb::Op::CheckNotExists;
    (only_checks ? checked : written).Add(mutation.key());
    reads |= only_checks || mutation.op() == kvrpcpb::Op::Insert;
  }
  const Timestamp start(request.start_version());
  const uint64_t read_at = std::max(request.start_version(), request.for_update_ts());
  const Timestamp own(std::max(request.min_commit_ts(), read_at + 1));
  return OnSuccess<kvrpcpb::PrewriteResponse>([=](const kvrpcpb::PrewriteResponse& response) {
    const Timestamp one_phase(response.one_pc_commit_ts());
    const Timestamp chosen = std::max(one_phase, Timestamp(response.min_commit_ts()));
    if (chosen > own) to.ledger.OnCommitAcknowledged(chosen);
    if (reads) to.ledger.OnReadAnswered({to.store}, Timestamp(read_at));
    // A repeat that finds one key committed answers for the whole transaction.
    if (to.answers.IsCommitted(start, checked.Rows())) return;
    const Keys keys = written.Rows();
    if (one_phase != Timestamp()) return to.answers.OnOutcome(start, keys, one_phase);
    if (!to.answers.IsCommitted(start, keys)) to.answers.OnPrewritten(start, keys, chosen);
  });
}

AnswerJudge JudgeOf(const kvrpcpb::PessimisticLockRequest& request, const PromiseSinks& to) {
  AskedKeys keys(request.context());
  if (!request.lock_only_if_exists()) {
    for (const kvrpcpb::Mutation& mutation : request.mutations()) keys.Add(mutation.key());
  }
  const Timestamp start(request.start_version());
  const Timestamp for_update(request.for_update_ts());
  return OnSuccess<kvrpcpb::PessimisticLockResponse>([=](const kvrpcpb::PessimisticLockResponse&) {
    to.ledger.OnReadAnswered({to.store}, for_update);
    to.answers.OnLocked(start, keys.Rows(), for_update);
  });
}

AnswerJudge JudgeOf(const kvrpcpb::CommitRequest& request, const PromiseSinks& to) {
  const AskedKeys asked(request.context(), request.keys());
  const Timestamp start(request.start_version());
  return OnSuccess<kvrpcpb::CommitResponse>([=](const kvrpcpb::CommitResponse& response) {
    const Keys keys = asked.Rows();
    to.answers.OnCommitted(start, keys);
    to.answers.OnOutcome(start, keys, Timestamp(response.commit_version()));
  });
}

AnswerJudge JudgeOf(const kvrpcpb::BatchRollbackRequest& request, const PromiseSinks& to) {
  const AskedKeys keys(request.context(), request.keys());
  const Timestamp start(request.start_version());
  return OnSuccess<kvrpcpb::BatchRollbackResponse>(
      [=](const kvrpcpb::BatchRollbackResponse&) { to.answers.OnRolledBack(start, keys.Rows()); });
}

AnswerJudge JudgeOf(const kvrpcpb::CleanupRequest& request, const PromiseSinks& to) {
  const AskedKeys key = OneKey(request.context(), request.key());
  const Timestamp start(request.start_version());
  return OnSuccess<kvrpcpb::CleanupResponse>([=](const kvrpcpb::CleanupResponse& response) {
    if (response.commit_version() == 0) return to.answers.OnRolledBack(start, key.Rows());
    to.answers.OnOutcome(start, key.Rows(), Timestamp(response.commit_version()));
  });
}

AnswerJudge JudgeOf(const kvrpcpb::TxnHeartBeatRequest& request, const PromiseSinks& to) {
  const AskedKeys key = OneKey(request.context(), request.primary_lock());
  const Timestamp start(request.start_version());
  const uint64_t advised_ms = request.advise_lock_ttl();
  return OnSuccess<kvrpcpb::TxnHeartBeatResponse>([=](const kvrpcpb::TxnHeartBeatResponse& response) {
    to.answers.OnAlive(start, key.Rows().front(), std::max(advised_ms, response.lock_ttl()), Timestamp());
  });
}

AnswerJudge JudgeOf(const kvrpcpb::CheckTxnStatusRequest& request, const PromiseSinks& to) {
  const AskedKeys asked = OneKey(request.context(), request.primary_key());
  const Timestamp start(request.lock_ts());
  const Timestamp caller(request.caller_start_ts());
  const Timestamp now(request.current_ts());
  const bool is_forced = request.force_sync_commit();
  return OnSuccess<kvrpcpb::CheckTxnStatusResponse>([=](const kvrpcpb::CheckTxnStatusResponse& response) {
    to.ledger.OnReadAnswered({to.store}, caller);
    const Keys key = asked.Rows();
    const kvrpcpb::Action action = response.action();
    if (response.lock_ttl() != 0) {
      const bool is_pushed = action == kvrpcpb::MinCommitTSPushed && caller != txn::kNewest;
      return to.answers.OnAlive(start, key.front(), response.lock_info().lock_ttl(),
                                is_pushed ? caller.Next() : Timestamp());
    }
    const bool was_pessimistic = action == kvrpcpb::TTLExpirePessimisticRollback;
    if (was_pessimistic || action == kvrpcpb::TTLExpireRollback)
      to.answers.OnExpired(start, key.front(), now, is_forced);
    if (was_pessimistic || action == kvrpcpb::LockNotExistDoNothing) return;  // These leave no record.
    to.answers.OnOutcome(start, key, Timestamp(response.commit_version()));
  });
}

AnswerJudge JudgeOf(const kvrpcpb::CheckSecondaryLocksRequest& request, const PromiseSinks& to) {
  const AskedKeys keys(request.context(), request.keys());
  const Timestamp start(request.start_version());
  return OnSuccess<kvrpcpb::CheckSecondaryLocksResponse>([=](const kvrpcpb::CheckSecondaryLocksResponse& response) {
    if (!response.locks().empty()) return to.answers.OnFoundPrewritten(start, keys.Rows());
    to.answers.OnOutcome(start, keys.Rows(), Timestamp(response.commit_ts()));
  });
}

template <class Request, class... Others>
AnswerJudge JudgeOfOneOf(const google::protobuf::Message& request, const PromiseSinks& to) {
  if (typeid(request) == typeid(Request)) return JudgeOf(static_cast<const Request&>(request), to);
  if constexpr (sizeof...(Others) > 0) {
    return JudgeOfOneOf<Others...>(request, to);
  } else {
    return {};
  }
}

}  // namespace

AnswerJudge JudgeOfAnswerTo(const google::protobuf::Message& request, const PromiseSinks& sinks) {
  return JudgeOfOneOf<kvrpcpb::GetRequest, kvrpcpb::PrewriteRequest, kvrpcpb::CommitRequest, kvrpcpb::BatchGetRequest,
                      kvrpcpb::ScanRequest, coprocessor::Request, kvrpcpb::PessimisticLockRequest,
                      kvrpcpb::BatchRollbackRequest, kvrpcpb::CleanupRequest, kvrpcpb::TxnHeartBeatRequest,
                      kvrpcpb::CheckTxnStatusRequest, kvrpcpb::CheckSecondaryLocksRequest>(request, sinks);
}

}  // namespace orrery::faults
