#include "workloads/access/revocation_rounds.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>

#include "api/access/access_denied.h"
#include "api/access/access_policy.h"
#include "api/proto/etcdserverpb.pb.h"
#include "client/access_client.h"
#include "client/keyspace_client.h"
#include "client/kv_client.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"
#include "workloads/access/tenants.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/admin/pd_gateway.h"
#include "workloads/redis/link.h"
#include "workloads/txn/audited_commit.h"

namespace orrery {
namespace {

constexpr char kListenerRole[] = "listener";
/// Root has no password, so it writes through Redis as this user, who has the listener's password.
constexpr char kAnnouncer[] = "announcer";
constexpr char kPermittedText[] = "permitted";
/// For an answer that only one store can give, which may be down.
constexpr Duration kSingleStoreWait = milliseconds(700);
constexpr Duration kOpeningTime = milliseconds(300);
constexpr Duration kListeningTime = seconds(4);
constexpr Duration kListenerLook = milliseconds(100);
/// How long a marker gets to arrive.
constexpr Duration kMarkerTime = milliseconds(600);
/// How long root waits for permitted streams to deliver a write.
constexpr Duration kDeliveryTime = seconds(1);

/// It is not the cluster that keeps the client waiting until then.
Deadline IdleFor(WorkloadClient& client, Duration span) {
  client.idle_until = client.runtime.clock.Now() + span;
  return Deadline::At(client.idle_until);
}

void AddStreamGrant(accesspb::Role& role, accesspb::Permission permission, std::string_view keyspace, ByteView prefix) {
  accesspb::Grant& grant = *role.add_grants();
  grant.set_permission(permission);
  grant.set_keyspace(Bytes(keyspace));
  grant.set_prefix(Bytes(prefix));
}

/// Only a cluster administrator may watch etcd's keys and monitor Redis.
accesspb::Role MakeStreamRole(const char* name, bool administers) {
  accesspb::Role role;
  role.set_name(name);
  if (administers) {
    AddStreamGrant(role, accesspb::ADMIN, kAllKeyspaces, "");
    return role;
  }
  AddStreamGrant(role, accesspb::READ, kDefaultKeyspaceName, kStreamedPrefix);
  AddStreamGrant(role, accesspb::WRITE, kDefaultKeyspaceName, kStreamedList);
  AddStreamGrant(role, accesspb::READ, kDefaultKeyspaceName, "__keyspace@");
  AddStreamGrant(role, accesspb::READ, kStreamedKeyspace, "");
  return role;
}

Result<KeyspaceOverview> EnsureStreamedKeyspace(PdClient& pd, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(EnsureKeyspace(pd, {.name = kStreamedKeyspace}, deadline));
  return FindKeyspace(pd, kStreamedKeyspace, deadline);
}

Status CommitStreamedKey(const RevocationRounds::Turn& turn, TransactionClient& writer, const Bytes& text) {
  return CommitAudited(turn.client, writer, turn.audit, {}, {{Bytes(kStreamedPrefix) + "key", text}}, turn.deadline);
}

Status CommitInStreamedKeyspace(const RevocationRounds::Turn& turn, const Bytes& text) {
  WorkloadClient& client = turn.client;
  const Deadline deadline = turn.deadline;
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceOverview keyspace, EnsureStreamedKeyspace(*client.pd, deadline));
  TransactionClient writer(client.runtime, *client.rpc, *client.pd,
                           {.stores = client.kv.router().stores(), .keyspace = {keyspace.id}});
  Status committed = CommitStreamedKey(turn, writer, text);
  static_cast<void>(writer.Settle(deadline));  // Feeds resolve a lock that is left.
  return committed;
}

}  // namespace

Bytes RevocationRounds::Marker() const {
  return fmt::format("after-revocation-{}.", round_);
}

std::optional<Status> RevocationRounds::Advance(const Turn& turn) {
  std::optional<Status> status = TakeStep(turn);
  // An interrupted deletion leaves the keyspace closed, and may still remove it.
  const bool is_gone =
      status && (status->code() == StatusCode::kInvalidArgument || status->code() == StatusCode::kNotFound);
  if (is_gone && is_deleting_) return turn.client.Explain(RefusalCause::kGone, *status);
  return status;
}

std::optional<Status> RevocationRounds::TakeStep(const Turn& turn) {
  if (phase_ == Phase::kGranted) return listening_in_ == round_ ? std::optional(Revoke(turn)) : std::nullopt;
  if (phase_ == Phase::kRevoked && turn.client.runtime.clock.Now() < next_round_) return std::nullopt;
  return Grant(turn);
}

Status RevocationRounds::Apply(const Turn& turn, const accesspb::Change& change) {
  AccessClient access(turn.client.runtime, *turn.client.rpc, *turn.client.pd);
  ORRERY_ASSIGN_OR_RETURN(const uint64_t revision, access.Change(change, turn.deadline));
  std::vector<StoreId> stores;
  for (const auto& [store, facts] : turn.client.observer->configuration().stores) stores.push_back(store);
  if (access.Sync(revision, stores, IdleFor(turn.client, kSingleStoreWait)).unreached.empty()) return Status::Ok();
  return {StatusCode::kUnavailable, "a store has not acknowledged the change"};
}

Status RevocationRounds::Grant(const Turn& turn) {
  // From now on the last round's marker may arrive.
  ++round_;
  phase_ = Phase::kGranting;
  writing_store_ = turn.draw.Below(turn.redis_addresses.size());
  administers_ = turn.draw.Chance(0.6);
  role_ = MakeStreamRole(kListenerRole, administers_);
  readers_.clear();
  ORRERY_RETURN_IF_ERROR(EnsureStreamedKeyspace(*turn.client.pd, turn.deadline).status());
  accesspb::Change change;
  change.set_kind(accesspb::Change::IMPORT);
  accesspb::Policy& policy = *change.mutable_imported();
  *policy.add_roles() = role_;
  *policy.add_roles() = MakeStreamRole(kAnnouncer, true);
  accesspb::User user = *CreateTenants(listener_).imported().users().rbegin();
  user.add_roles(kListenerRole);
  *policy.add_users() = user;
  user.set_name(kAnnouncer);
  user.clear_roles();
  user.add_roles(kAnnouncer);
  *policy.add_users() = user;
  const Status applied = Apply(turn, change);
  if (applied.ok()) phase_ = Phase::kGranted;
  // A store may be away for good.
  return applied.code() == StatusCode::kUnavailable ? Status::Ok() : applied;
}

Status RevocationRounds::Revoke(const Turn& turn) {
  constexpr Revocation kWays[] = {Revocation::kUser,   Revocation::kRoleOfUser, Revocation::kRole,
                                  Revocation::kGrants, Revocation::kPassword,   Revocation::kKeyspace};
  const Revocation way = kWays[turn.draw.Below(std::size(kWays))];
  if (turn.draw.Chance(0.5)) ORRERY_RETURN_IF_ERROR(WritePermitted(turn, StreamDue::kAtOnce));
  if (turn.draw.Chance(0.5)) ORRERY_RETURN_IF_ERROR(WritePermitted(turn, StreamDue::kCheckpoint));
  phase_ = Phase::kRevoking;
  accesspb::Change change;
  change.set_name(way == Revocation::kRole || way == Revocation::kGrants ? kListenerRole : TenantUser(listener_));
  switch (way) {
    case Revocation::kUser: change.set_kind(accesspb::Change::DELETE_USER); break;
    case Revocation::kRoleOfUser:
      change.set_kind(accesspb::Change::REVOKE_ROLES);
      change.add_roles(kListenerRole);
      break;
    case Revocation::kRole: change.set_kind(accesspb::Change::DELETE_ROLE); break;
    case Revocation::kGrants:
      change.set_kind(accesspb::Change::REMOVE_GRANTS);
      *change.mutable_grants() = role_.grants();
      break;
    case Revocation::kPassword: change.set_kind(accesspb::Change::SET_PASSWORD); break;
    case Revocation::kKeyspace: return ReplaceKeyspace(turn);
  }
  const Status applied = Apply(turn, change);
  if (!applied.ok()) return applied.code() == StatusCode::kUnavailable ? Status::Ok() : applied;
  phase_ = Phase::kRevoked;
  const bool is_announced = WriteThroughRedis(turn, Marker()).ok();
  // The listener's other streams rest on its certificate, not on its password.
  Status written = way == Revocation::kPassword ? Status::Ok() : WriteElsewhere(turn, Marker());
  if (is_announced && written.ok() && listening_in_ == round_) {
    ORRERY_PROBE(turn.client.runtime.probes, "workload.access.written_after_revocation");
  }
  next_round_ = turn.client.runtime.clock.Now() + kMarkerTime;
  return written;
}

Status RevocationRounds::WritePermitted(const Turn& turn, StreamDue due) {
  WorkloadClient& client = turn.client;
  for (const std::weak_ptr<Reader>& each : readers_) {
    if (const std::shared_ptr<Reader> reader = each.lock()) reader->is_waiting = reader->due == due;
  }
  const bool is_redis = due == StreamDue::kAtOnce;
  const Status written = is_redis ? WriteThroughRedis(turn, kPermittedText) : WriteElsewhere(turn, kPermittedText);
  // Otherwise some streams are still busy while the rights change.
  if (!written.ok() || is_deleting_ || !turn.draw.Split("await").Chance(0.6)) return Status::Ok();
  const Deadline end = IdleFor(client, kDeliveryTime);
  const Result<Timestamp> after_write = client.transactions->Now(end);
  const auto waits = [](const std::weak_ptr<Reader>& each) { return !each.expired() && each.lock()->is_waiting; };
  while (std::ranges::any_of(readers_, waits) && !end.PassedAt(client.runtime.clock.Now())) {
    client.runtime.scheduler.SleepFor(kListenerLook);
  }
  client.idle_until = client.runtime.clock.Now();
  const Duration span = kListeningTime + kDeliveryTime;
  const bool was_calm = client.observer->LongestCalm(span) >= span && !client.observer->WasMemoryShort();
  for (const std::weak_ptr<Reader>& each : readers_) {
    const std::shared_ptr<Reader> reader = each.lock();
    if (reader == nullptr || reader->due != due) continue;
    if (is_redis ? !was_calm : !after_write.ok()) continue;
    ORRERY_PROBE(client.runtime.probes, "workload.access.delivery_checked");
    if (!reader->is_waiting || (!is_redis && reader->checkpoint < *after_write)) continue;
    return {StatusCode::kCorruption,
            fmt::format("{} of {} has left out a write within its grants", reader->name, TenantUser(listener_))};
  }
  return Status::Ok();
}

Status RevocationRounds::ReplaceKeyspace(const Turn& turn) {
  WorkloadClient& client = turn.client;
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceOverview keyspace, FindKeyspace(*client.pd, kStreamedKeyspace, turn.deadline));
  const ClientOptions options{.stores = client.kv.router().stores()};
  is_deleting_ = true;
  ORRERY_RETURN_IF_ERROR(DeleteKeyspace(client.runtime, *client.rpc, *client.pd, options, keyspace, [&] {
                           return turn.deadline;
                         }).status());
  is_deleting_ = false;
  phase_ = Phase::kRevoked;
  Status written = CommitInStreamedKeyspace(turn, Marker());
  if (written.ok() && listening_in_ == round_) ORRERY_PROBE(client.runtime.probes, "workload.access.keyspace_replaced");
  next_round_ = client.runtime.clock.Now() + kMarkerTime;
  return written;
}

Status RevocationRounds::WriteThroughRedis(const Turn& turn, const Bytes& text) const {
  const Deadline deadline = IdleFor(turn.client, kSingleStoreWait);
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit,
                          RedisVisit::Open(turn.client.runtime, turn.redis_addresses.at(writing_store_), deadline));
  RedisLink link{.visit = std::move(visit)};
  // Notifications and invalidations show only the name of a key.
  const Bytes key = kStreamedPrefix + text;
  const RedisCommands commands = {{"AUTH", kAnnouncer, TenantPassword(listener_)},
                                  {"CONFIG", "SET", "notify-keyspace-events", "KA"},
                                  {"PUBLISH", kStreamedChannel, text},
                                  {"SPUBLISH", kStreamedChannel, text},
                                  {"SET", key, text},
                                  {"RPUSH", kStreamedList, text},
                                  {"XADD", kStreamedLog, "MAXLEN", "1", "*", "text", text}};
  ORRERY_ASSIGN_OR_RETURN(const std::vector<RedisAnswer> replies, link.Exchange(commands, deadline));
  for (const RedisAnswer& reply : replies) ORRERY_RETURN_IF_ERROR(reply.Outcome());
  return Status::Ok();
}

Status RevocationRounds::WriteElsewhere(const Turn& turn, const Bytes& text) {
  WorkloadClient& client = turn.client;
  if (client.pd_gateway != nullptr) {
    etcdserverpb::PutRequest put;
    put.set_key(Bytes(kStreamedPrefix) + "key");
    put.set_value(text);
    ORRERY_RETURN_IF_ERROR(
        client.pd_gateway->Call("/etcdserverpb.KV/Put", put.SerializeAsString(), turn.deadline).status());
  }
  ORRERY_RETURN_IF_ERROR(CommitStreamedKey(turn, *client.transactions, text));
  return CommitInStreamedKeyspace(turn, text);
}

Status RevocationRounds::Listen(const Turn& turn) {
  if (phase_ != Phase::kGranted) return turn.client.Skip("the listener has no rights yet");
  Runtime& runtime = turn.client.runtime;
  const uint64_t round = round_;
  const Deadline end = IdleFor(turn.client, kListeningTime).Earlier(turn.deadline);
  const StreamTargets targets{.redis_addresses = turn.redis_addresses,
                              .monitored_address = turn.redis_addresses.at(writing_store_),
                              .login = {"AUTH", TenantUser(listener_), TenantPassword(listener_)}};
  std::vector<NamedStream> streams = MakeStreams(turn.client, targets, turn.draw);
  size_t opened = 0;
  TaskGroup following(runtime.domain, {"streams", turn.client.steps}, streams.size());
  for (size_t i = 0; i < streams.size(); ++i) {
    following.Spawn({"stream", i}, [&, i] { Follow(turn, streams[i], end, opened); });
  }
  runtime.scheduler.SleepFor(kOpeningTime);
  while (round_ == round && following.count() > 0 && !end.PassedAt(runtime.clock.Now())) {
    if (opened > 0) listening_in_ = round;
    runtime.scheduler.SleepFor(kListenerLook);
  }
  listening_in_ = 0;
  turn.client.idle_until = runtime.clock.Now();
  ORRERY_RETURN_IF_ERROR(wrong_rights_);
  return opened > 0 ? Status::Ok() : Status(StatusCode::kUnavailable, "no stream could be opened");
}

void RevocationRounds::CheckRights(const NamedStream& named, const Result<Bytes>& message) {
  if (phase_ != Phase::kGranted || !wrong_rights_.ok()) return;
  const ByteView text = message.ok() ? ByteView(*message) : message.status().message();
  const bool is_permitted = administers_ || !named.is_for_administrators;
  // An interrupted deletion may still take the keyspace, and the grants for it.
  if (text.find(is_permitted ? kAccessDenied : kPermittedText) == ByteView::npos || is_deleting_) return;
  wrong_rights_ =
      Status(StatusCode::kCorruption,
             fmt::format("{} of {} {} its grants: {}", named.name, TenantUser(listener_),
                         is_permitted ? "was refused within" : "has delivered outside of", Printable(text, 200)));
}

void RevocationRounds::Follow(const Turn& turn, NamedStream& named, Deadline deadline, size_t& opened) {
  const uint64_t round = round_;
  const Result<Bytes> first = named.stream->Receive(deadline);
  // A stream that opens later may rightly follow the keyspace that has taken the name of the deleted one.
  if (round_ != round || phase_ != Phase::kGranted) return;
  CheckRights(named, first);
  if (!first.ok()) return;
  ++opened;
  const auto reader = std::make_shared<Reader>(Reader{.name = named.name, .due = named.due});
  if (named.due == StreamDue::kCheckpoint || first->empty()) readers_.push_back(reader);
  while (true) {
    const Result<Bytes> message = named.stream->Receive(deadline);
    if (round_ != round) return;
    CheckRights(named, message);
    if (!message.ok()) return;
    reader->checkpoint = named.stream->checkpoint();
    if (message->find(kPermittedText) != Bytes::npos) {
      ORRERY_PROBE(turn.client.runtime.probes, "workload.access.streamed");
      reader->is_waiting = false;
    }
    if (message->find(Marker()) == Bytes::npos || !violation_.empty()) continue;
    ORRERY_ASSERT(phase_ == Phase::kRevoked);
    violation_ = fmt::format("{} of {} delivered {}, which was written after every store had acknowledged a revocation",
                             named.name, TenantUser(listener_), Marker());
  }
}

}  // namespace orrery
