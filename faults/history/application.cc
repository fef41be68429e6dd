#include "faults/history/application.h"

#include <fmt/core.h>

#include "api/cluster_api.h"
#include "api/proto/etcdcallpb.pb.h"
#include "client/backup/etcd_keys.h"
#include "client/backup/keyspace_map.h"
#include "client/keyspace_client.h"
#include "faults/history/staying_client.h"
#include "runtime/base/probe.h"
#include "runtime/base/span_set.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

constexpr uint64_t kLineageKeys = 12;
constexpr double kRenewalShare = 0.015;
constexpr double kEtcdShare = 0.15;
constexpr double kGuestShare = 0.2;
/// No run makes so many revisions one by one.
constexpr int64_t kCountedRevisionsMax = 1'000'000;

ClientOptions OptionsInKeyspace(ClientHost& host, uint32_t id) {
  return {.stores = host.kv().router().stores(), .keyspace = {id}};
}

Bytes HeadIn(const Lineage::Keys& keys) {
  const auto head = keys.find(Bytes(Lineage::kHead));
  return head == keys.end() ? Bytes() : head->second;
}

}  // namespace

void HistoryApplication::Run(ClientHost& host, Random random) {
  while (true) {
    host.runtime().scheduler.SleepFor(milliseconds(random.Between(20, 250)));
    const std::string name = random.Chance(0.5) ? kDefaultKeyspaceName : HistoryScene::kTenant;
    const StatusCode code = Write(host, name, random).code();
    // The tenant is missing, or its deletion was interrupted.
    const bool is_gone =
        name == HistoryScene::kTenant && (code == StatusCode::kNotFound || code == StatusCode::kInvalidArgument);
    if (is_gone || random.Chance(kRenewalShare)) RenewTenant(host).IgnoreError();
    if (random.Chance(kGuestShare)) StayingClient::WriteOwner(host, random).IgnoreError();
    if (random.Chance(kEtcdShare)) WriteEtcdKey(host, std::to_string(random.NextU64())).IgnoreError();
  }
}

Result<Lineage::Keys> HistoryApplication::Read(ClientHost& host, const std::string& keyspace, Deadline deadline) {
  Lineage::Keys keys;
  const Result<KeyspaceOverview> found = FindKeyspace(host.pd(), keyspace, deadline);
  if (found.code() == StatusCode::kNotFound) return keys;
  ORRERY_RETURN_IF_ERROR(found.status());
  TransactionClient client(host.runtime(), host.rpc(), host.pd(), OptionsInKeyspace(host, found->id));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client.Now(deadline));
  const KeySpan span = SpanOfPrefix(Lineage::kPrefix);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> pairs,
                          client.At(now).Scan({.begin = span.begin, .end = span.end, .limit = UINT32_MAX}, deadline));
  for (const KeyValue& pair : pairs) keys[pair.key] = pair.value;
  return keys;
}

Status HistoryApplication::Write(ClientHost& host, const std::string& name, Random& random) {
  const Deadline deadline = host.DeadlineIn(HistoryScene::kPatience);
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceOverview keyspace, FindKeyspace(host.pd(), name, deadline));
  TransactionClient client(host.runtime(), host.rpc(), host.pd(), OptionsInKeyspace(host, keyspace.id));
  ORRERY_ASSIGN_OR_RETURN(const auto transaction, client.Begin({}, deadline));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> head, transaction->Get(Bytes(Lineage::kHead), deadline));
  const Lineage::Keys write = scene_.lineage.NextWrite(name, head.value_or(""), random.Below(kLineageKeys));
  // The cluster may still finish a deletion whose command has failed.
  if (condemned_.contains(keyspace.id)) scene_.lineage.OnDeleting(HeadIn(write));
  for (const auto& [key, value] : write) ORRERY_RETURN_IF_ERROR(transaction->Put(key, value, deadline));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp commit, transaction->Commit(deadline));
  scene_.lineage.OnCommitted(write, commit);
  static_cast<void>(client.Settle(deadline));
  return Status::Ok();
}

Status HistoryApplication::RenewTenant(ClientHost& host) {
  const auto soon = [&host] { return host.DeadlineIn(HistoryScene::kPatience); };
  if (const Result<KeyspaceOverview> old = FindKeyspace(host.pd(), HistoryScene::kTenant, soon()); old.ok()) {
    // A read that meets the locks of an earlier write settles that write first.
    ORRERY_ASSIGN_OR_RETURN(const Lineage::Keys keys, Read(host, HistoryScene::kTenant, soon()));
    scene_.lineage.OnDeleting(HeadIn(keys));
    condemned_.insert(old->id);
    ORRERY_RETURN_IF_ERROR(
        DeleteKeyspace(host.runtime(), host.rpc(), host.pd(), OptionsInKeyspace(host, 0), *old, soon).status());
    ORRERY_PROBE(host.runtime().probes, "faults.history.tenant_deleted");
  } else if (old.code() != StatusCode::kNotFound) {
    return old.status();
  }
  backup::Cluster cluster = BackupClusterOf(host, HistoryScene::kPatience);
  ORRERY_RETURN_IF_ERROR(backup::FindOrCreateKeyspace(cluster, HistoryScene::kTenant).status());
  ORRERY_ASSIGN_OR_RETURN(const Lineage::Keys keys, Read(host, HistoryScene::kTenant, soon()));
  if (!keys.empty()) scene_.Check("tenant", "a new keyspace", "it holds the key " + keys.begin()->first);
  return Status::Ok();
}

Status HistoryApplication::WriteEtcdKey(ClientHost& host, const Bytes& value) {
  backup::Cluster cluster = BackupClusterOf(host, HistoryScene::kPatience);
  ORRERY_RETURN_IF_ERROR(backup::ImportEtcdKeys(cluster, {{Bytes(Lineage::kHead), value}}));
  etcdcallpb::Call call;
  call.mutable_range()->set_key(Bytes(Lineage::kHead));
  ORRERY_ASSIGN_OR_RETURN(
      const Bytes answer,
      host.pd().Ask({ClusterMethod::kEtcd, call.SerializeAsString(), MethodEffect::kRead}, cluster.Soon()));
  ORRERY_ASSIGN_OR_RETURN(const auto reply, ParseClusterMessage<etcdcallpb::Reply>(answer));
  for (const etcdserverpb::KeyValue& pair : reply.range().kvs()) {
    const Bytes& first = revisions_.try_emplace(pair.mod_revision(), pair.value()).first->second;
    if (pair.mod_revision() > kCountedRevisionsMax)
      ORRERY_PROBE(host.runtime().probes, "faults.history.revision_jumped");
    if (first == pair.value() || !judges_revisions_) continue;
    scene_.Check("revision", fmt::format("etcd's revision {}", pair.mod_revision()),
                 "two different writes have got it");
  }
  return Status::Ok();
}

void HistoryApplication::OnFounded() {
  revisions_.erase(revisions_.begin(), revisions_.upper_bound(kCountedRevisionsMax));
}

}  // namespace orrery::faults
