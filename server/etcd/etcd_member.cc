#include "server/etcd/etcd_member.h"

#include <algorithm>

#include "api/protocol/large_messages.h"
#include "client/caller.h"
#include "client/pd_client.h"
#include "pd/etcd/etcd_keys.h"
#include "pd/etcd/etcd_limits.h"
#include "pd/etcd/etcd_validation.h"
#include "pd/state/pd_machine.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kEtcdStartPollInterval = milliseconds(50);
/// The member may be cut off from a healthy cluster, and a client that tries again may reach another one.
constexpr Duration kEtcdStartPatience = minutes(1);

Status EtcdTimedOut() {
  return EtcdError(StatusCode::kUnavailable, "request timed out");
}

Result<etcdcallpb::Reply> ParseEtcdReply(ByteView bytes) {
  etcdcallpb::Reply reply;
  if (!ParseInSlices(bytes, reply)) return Status(StatusCode::kUnavailable, "the leader's reply is malformed");
  return reply;
}

}  // namespace

Status EtcdNoLeader() {
  return EtcdError(StatusCode::kUnavailable, "no leader");
}

Status EtcdStopped() {
  return EtcdError(StatusCode::kUnavailable, "server stopped");
}

void FinishEtcdCall(GrpcServerCall& call, const Status& error) {
  const auto code_of = [](StatusCode code) {
    switch (code) {
      case StatusCode::kInvalidArgument: return GrpcCode::kInvalidArgument;
      case StatusCode::kNotFound: return GrpcCode::kNotFound;
      case StatusCode::kCompacted:
      case StatusCode::kTooLarge: return GrpcCode::kOutOfRange;
      case StatusCode::kAlreadyExists:
      case StatusCode::kVersionMismatch: return GrpcCode::kFailedPrecondition;
      case StatusCode::kBusy:
      case StatusCode::kNoSpace: return GrpcCode::kResourceExhausted;
      default: return GrpcCode::kUnavailable;
    }
  };
  call.Finish(code_of(error.code()), error.message());
}

Result<etcdcallpb::Reply> ReadEtcdLocally(const etcdcallpb::Call& call, const EtcdState& state) {
  ORRERY_ASSERT(!IsEtcdWrite(call));
  etcdcallpb::Reply reply;
  reply.set_revision(state.head().revision);
  if (!call.has_range() && !call.has_txn()) return EtcdNeedsUpgrade();
  const NoSuspendScope guard("the state may change at a suspension");
  EtcdDraft draft(state);
  ORRERY_RETURN_IF_ERROR(ExecuteOnEtcdKeys(call, draft, reply));
  return reply;
}

EtcdMember::EtcdMember(const Parts& parts)
    : parts_(parts), sender_(parts.runtime.random.Split("etcd sender").Split(parts.self.value()).NextU64()) {
  watching_start_ = parts.runtime.domain.Spawn("etcd start", [this] {
    while (IsStarting()) parts_.runtime.scheduler.SleepFor(kEtcdStartPollInterval);
    started_.NotifyAll();
  });
}

bool EtcdMember::IsStarting() {
  has_started_ = has_started_ || peer() == nullptr || KnowsLeader();
  return !has_started_;
}

Status EtcdMember::AwaitFirstLeader(const GrpcServerCall& client) {
  if (!IsStarting()) return Status::Ok();
  ORRERY_PROBE(parts_.runtime.probes, "server.etcd.first_leader_awaited");
  Clock& clock = parts_.runtime.clock;
  const Deadline deadline =
      client.deadline().never() ? Deadline::After(clock.Now(), kEtcdStartPatience) : client.deadline();
  // Nobody tells that the client has gone.
  while (!started_.AwaitUntil(deadline.Earlier(Deadline::After(clock.Now(), seconds(1))),
                              [this] { return is_stopped_ || !IsStarting(); })) {
    if (client.gone() || deadline.PassedAt(clock.Now())) return EtcdTimedOut();
  }
  return is_stopped_ ? EtcdStopped() : Status::Ok();
}

void EtcdMember::Stop() {
  is_stopped_ = true;
  started_.NotifyAll();
}

Peer* EtcdMember::peer() const {
  Peer* found = parts_.store.Find(kPdRegion);
  return found != nullptr && found->initialised() ? found : nullptr;
}

const PdMachine* EtcdMember::machine() const {
  const Peer* member = peer();
  return member == nullptr ? nullptr : &member->machine_as<PdMachine>();
}

bool EtcdMember::KnowsLeader() const {
  const Peer* member = peer();
  return member != nullptr && member->Leader().store.valid();
}

void EtcdMember::Sign(etcdserverpb::ResponseHeader& header) const {
  header.set_cluster_id(parts_.cluster.value());
  header.set_member_id(parts_.self.value());
  const Peer* member = peer();
  header.set_raft_term(std::max(term_, member == nullptr ? Term() : member->term()).value());
}

Result<etcdcallpb::Reply> EtcdMember::Execute(etcdcallpb::Call& call, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(ValidateEtcdCall(call));
  if (call.range().serializable() && !KnowsLeader() && machine() != nullptr) {
    return ReadEtcdLocally(call, machine()->etcd());
  }
  Result<etcdcallpb::Reply> reply = IsEtcdWrite(call) ? Write(call, deadline) : Read(call, deadline);
  if (reply.ok()) answered_revision_ = std::max(answered_revision_, reply->revision());
  if (!reply.ok() || reply->code() == 0) return reply;
  return Status(static_cast<StatusCode>(reply->code()), reply->refusal());
}

Result<etcdcallpb::Reply> EtcdMember::Read(const etcdcallpb::Call& call, Deadline deadline) {
  const Result<Bytes> answer =
      parts_.pd.Ask({ClusterMethod::kEtcd, call.SerializeAsString(), MethodEffect::kRead}, deadline);
  // While an earlier release leads, no key can have been written.
  if (answer.code() == StatusCode::kVersionMismatch) return ReadEtcdLocally(call, EtcdState());
  if (!answer.ok()) return EtcdTimedOut();
  ORRERY_ASSIGN_OR_RETURN(etcdcallpb::Reply reply, ParseEtcdReply(*answer));
  if (Term(reply.term()) >= term_) {
    term_ = Term(reply.term());
    leader_ = StoreId(reply.leader());
  }
  return reply;
}

Result<etcdcallpb::Reply> EtcdMember::Write(etcdcallpb::Call& call, Deadline deadline) {
  Caller caller(parts_.runtime, parts_.rpc);
  Status no_leader;
  const SendOutcome outcome = caller.Send(
      {.method = ClusterMethod::kEtcd, .effect = MethodEffect::kAtMostOnce}, deadline, [&](SendOutcome& so_far) {
        // A write is delivered at most once, so it goes only to a leader that has answered in the present term.
        if (!leader_.valid() || !KnowsLeader() || peer()->term() != term_) {
          no_leader = Read(etcdcallpb::Call(), deadline).status();
          if (!no_leader.ok()) return Caller::Next::kDone;
          if (!leader_.valid()) return Caller::Next::kAwaitLeader;
        }
        call.set_term(term_.value());
        call.set_sender(sender_);
        call.set_number(++writes_);
        const bool again =
            caller.Attempt(leader_, {ClusterMethod::kEtcd, call.SerializeAsString()}, deadline, so_far).has_value();
        if (!so_far.status.ok()) leader_ = StoreId();
        return again ? Caller::Next::kAwaitLeader : Caller::Next::kDone;
      });
  ORRERY_RETURN_IF_ERROR(no_leader);
  if (outcome.status.ok()) return ParseEtcdReply(outcome.payload);
  // etcd's clients take both errors for an unknown outcome.
  if (outcome.status.code() == StatusCode::kNotLeader) return EtcdError(StatusCode::kUnavailable, "leader changed");
  return EtcdTimedOut();
}

}  // namespace orrery
