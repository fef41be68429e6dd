// Each invariant of the workloads that speak the native protocol fails when requests or replies are falsified.

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <utility>

#include "api/access/access_denied.h"
#include "api/methods.h"
#include "api/pd/pd_admin_api.h"
#include "api/pd/pd_api.h"
#include "api/proto/accesspb.pb.h"
#include "api/proto/clusterpb.pb.h"
#include "api/proto/coprocessor.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "api/too_old.h"
#include "api/traffic_api.h"
#include "faults/negative/message_edits.h"
#include "faults/negative/sabotaged_run.h"
#include "workloads/values.h"

namespace orrery::faults {
namespace {

/// Requests of this method are not executed, and get `answer` as their reply.
Sabotage AnswerWithoutEffect(RpcMethod target, const Bytes& answer = {}) {
  return {.request = [=](RpcMethod& method, Bytes& payload) {
    if (method != target) return;
    method = RpcOwnMethod::kEcho;
    payload = answer;
  }};
}

/// The first successful reply to this method takes the place of all later ones.
Sabotage RepeatFirstReply(RpcMethod target) {
  return {.reply = [target, first = std::optional<Bytes>()](RpcMethod method, RpcReply& reply) mutable {
    if (method != target || !reply.ok()) return;
    if (!first) first = reply.payload;
    reply.payload = *first;
  }};
}

/// Every transaction writes `value` instead of its own values.
Sabotage PrewriteValue(const Bytes& value) {
  return EditRequests<kvrpcpb::PrewriteRequest>(StoreMethod::kKvPrewrite, [value](kvrpcpb::PrewriteRequest& request) {
    for (kvrpcpb::Mutation& mutation : *request.mutable_mutations()) {
      if (!mutation.value().empty()) mutation.set_value(value);
    }
  });
}

Sabotage ScansOmitLastRow() {
  return EditReplies<kvrpcpb::ScanResponse>(StoreMethod::kKvScan, [](kvrpcpb::ScanResponse& response) {
    if (response.pairs_size() > 0) response.mutable_pairs()->RemoveLast();
  });
}

TEST_CASE("Sabotage: an acknowledged raw write is dropped") {
  const Sabotage dropped = AnswerWithoutEffect(StoreMethod::kRawPut);
  CHECK(ViolationUnder({.workload = "register"}, dropped) == "nonlinearizable");
  CHECK(ViolationUnder({.workload = "set"}, dropped) == "lost-element");
}

TEST_CASE("Sabotage: a TTL is ignored") {
  const auto no_ttl = [](kvrpcpb::RawPutRequest& request) { request.clear_ttl(); };
  const SabotagedRun slow{.workload = "register",
                          .kinds = {OperationKind::kPut, OperationKind::kGet},
                          .keys = 8,
                          .operations = 30,
                          .pause = seconds(1)};
  CHECK(ViolationUnder(slow, EditRequests<kvrpcpb::RawPutRequest>(StoreMethod::kRawPut, no_ttl)) == "outlived-ttl");
}

TEST_CASE("Sabotage: ids are issued twice") {
  CHECK(ViolationUnder({.workload = "timestamps"}, RepeatFirstReply(PdMethod::kIds)) == "never-again");
  CHECK(ViolationUnder({.workload = "metadata"}, RepeatFirstReply(PdMethod::kIds)) == "wrong-metadata");
}

TEST_CASE("Sabotage: a transaction stores another value than it wrote") {
  const Sabotage zero = PrewriteValue(MakeValue(0, 16));
  CHECK(ViolationUnder({.workload = "claim"}, zero) == "lost-insert");
  CHECK(ViolationUnder({.workload = "on-call"}, zero) == "write-skew");
  CHECK(ViolationUnder({.workload = "keyspaces"}, zero) == "wrong-version");
  CHECK(ViolationUnder({.workload = "keyspaces"}, PrewriteValue("damaged")) == "protocol-violation");
}

TEST_CASE("Sabotage: a scan omits a row") {
  CHECK(ViolationUnder({.workload = "reread", .keys = 4}, ScansOmitLastRow()) == "unrepeatable-read");
  CHECK(ViolationUnder({.workload = "index"}, ScansOmitLastRow()) == "index-differs");
}

TEST_CASE("Sabotage: the coprocessor returns rows twice, or a table misses a commit") {
  const auto repeat = [](RpcMethod method, RpcReply& reply) {
    coprocessor::Response response;
    if (method != StoreMethod::kCoprocessor || !reply.ok() || !response.ParseFromString(reply.payload)) return;
    response.set_data(response.data() + response.data());  // Concatenated messages parse as one.
    reply.payload = response.SerializeAsString();
  };
  CHECK(ViolationUnder({.workload = "sql", .keys = 8}, {.reply = repeat}) == "wrong-computation");
  const auto erase = [](kvrpcpb::PrewriteRequest& request) { request.mutable_mutations(0)->set_op(kvrpcpb::Del); };
  const Sabotage lossy = EditRequests<kvrpcpb::PrewriteRequest>(StoreMethod::kKvPrewrite, erase);
  CHECK(ViolationUnder({.workload = "sql", .keys = 8}, lossy) == "wrong-version");
}

TEST_CASE("Sabotage: the coprocessor returns no rows") {
  const Sabotage empty = AnswerWithoutEffect(StoreMethod::kCoprocessor);
  CHECK(ViolationUnder({.workload = "sql", .keys = 8}, empty) == "wrong-computation");
  CHECK(ViolationUnder({.workload = "sql-types", .keys = 8}, empty) == "wrong-computation");
}

TEST_CASE("Sabotage: an acknowledged commit is dropped") {
  CHECK(ViolationUnder({.workload = "abandon", .operations = 8}, AnswerWithoutEffect(StoreMethod::kKvCommit)) ==
        "abandoned-transaction");
}

TEST_CASE("Sabotage: a generated request is acknowledged without effect") {
  CHECK(ViolationUnder({.workload = "requests", .operations = 8}, AnswerWithoutEffect(StoreMethod::kKvPrewrite)) ==
        "wrong-response");
}

TEST_CASE("Sabotage: a transaction without a rival gets a write conflict") {
  kvrpcpb::PrewriteResponse conflict;
  conflict.add_errors()->mutable_conflict()->set_reason(kvrpcpb::WriteConflict::Optimistic);
  CHECK(ViolationUnder({.workload = "claim", .clients = 1},
                       AnswerWithoutEffect(StoreMethod::kKvPrewrite, conflict.SerializeAsString())) ==
        "needless-abort");
}

TEST_CASE("Sabotage: an acknowledged administrative change has no effect") {
  CHECK(ViolationUnder({.workload = "key-limits"}, AnswerWithoutEffect(TrafficMethod::kLimit)) == "wrong-limit");
  CHECK(ViolationUnder({.workload = "settings"}, RepeatFirstReply(ClusterMethod::kSettings)) == "wrong-settings");
  CHECK(ViolationUnder({.workload = "upgrade"}, AnswerWithoutEffect(ClusterMethod::kFinalizeVersion)) ==
        "wrong-cluster-version");
}

TEST_CASE("Sabotage: a finalized cluster asks for an upgrade") {
  const auto refused = [](const std::string& workload, OperationKind kind, RpcMethod target) {
    const auto refuse = [target](RpcMethod method, RpcReply& reply) {
      // A deletion first tries the method that only a later release has.
      if (method == target || method == PdAdminMethod::kBeginKeyspaceDeletion)
        reply = Status(StatusCode::kVersionMismatch, "this needs cluster version 3");
    };
    return ViolationUnder({.workload = workload, .kinds = {kind}, .operations = 3}, {.reply = refuse});
  };
  CHECK(refused("settings", OperationKind::kInspect, ClusterMethod::kSettings) == "unexplained-refusal");
  CHECK(refused("metadata", OperationKind::kDelete, PdAdminMethod::kDeleteKeyspace) == "unexplained-refusal");
  CHECK(refused("metadata", OperationKind::kLookUp, PdAdminMethod::kKeyspaces) == "unexplained-refusal");
  CHECK(refused("feed", OperationKind::kReadAll, StoreMethod::kChanges) == "unexplained-refusal");
  CHECK(refused("backup", OperationKind::kBackUp, StoreMethod::kFence) == "unexplained-refusal");
}

TEST_CASE("Sabotage: a region stays on different shards") {
  const auto mix = [](RpcMethod method, RpcReply& reply) {
    if (method != PdMethod::kOverview || !reply.ok()) return;
    PdOverview overview = DecodePd<PdOverview>(reply.payload).value();
    std::vector<RegionMember>& members = overview.regions.back().region.members;
    members.resize(3);
    for (size_t i = 0; i < members.size(); ++i) members[i].life.store = StoreId(i + 2);
    reply.payload = EncodePd(overview);
  };
  CHECK(ViolationUnder({.workload = "shards", .operations = 4}, {.reply = mix}) == "mismatched-shards");
}

TEST_CASE("Sabotage: the placement driver returns a region with other borders") {
  const auto shift = [](RpcMethod method, RpcReply& reply) {
    if (method != PdMethod::kOverview || !reply.ok()) return;
    PdOverview overview = DecodePd<PdOverview>(reply.payload).value();
    if (!overview.regions.empty()) overview.regions.back().region.begin += "shifted";
    reply.payload = EncodePd(overview);
  };
  CHECK(ViolationUnder({.workload = "routing"}, {.reply = shift}) == "wrong-region");
}

TEST_CASE("Sabotage: a request outside of the user's grants succeeds") {
  const auto allow = [](RpcMethod, RpcReply& reply) {
    if (IsAccessDenied(reply.status)) reply = Bytes();
  };
  CHECK(ViolationUnder({.workload = "access", .clients = 3}, {.reply = allow}) == "outside-grant");
}

TEST_CASE("Sabotage: an acknowledged revocation leaves the user's streams as they are") {
  const auto ignore = [](accesspb::ChangeRequest& request) {
    accesspb::Change& change = *request.mutable_change();
    const bool is_of_lease = change.roles_size() > 0 && change.roles(0).starts_with("lease");
    if (!is_of_lease) change.set_kind(accesspb::Change::IMPORT);
  };
  const SabotagedRun rounds{.workload = "access", .clients = 4, .operations = 25, .pause = milliseconds(100)};
  CHECK(ViolationUnder(rounds, EditRequests<accesspb::ChangeRequest>(AccessMethod::kChange, ignore)) ==
        "delivered-after-revocation");
}

/// Transactions commit, and write nothing.
Sabotage LockInsteadOfWriting() {
  return EditRequests<kvrpcpb::PrewriteRequest>(StoreMethod::kKvPrewrite, [](kvrpcpb::PrewriteRequest& request) {
    for (kvrpcpb::Mutation& mutation : *request.mutable_mutations()) {
      mutation.set_op(kvrpcpb::Lock);
      mutation.clear_value();
    }
  });
}

/// A transaction that commits in one phase is told that it was rolled back.
Sabotage DenyCommits() {
  return EditReplies<kvrpcpb::PrewriteResponse>(StoreMethod::kKvPrewrite, [](kvrpcpb::PrewriteResponse& response) {
    if (response.one_pc_commit_ts() == 0) return;
    response.Clear();
    response.add_errors()->mutable_conflict()->set_reason(kvrpcpb::WriteConflict::SelfRolledBack);
  });
}

/// Requests of this method are executed, and answered with `refusal`.
Sabotage RefuseAfterwards(RpcMethod target, const Status& refusal) {
  return {.reply = [=](RpcMethod method, RpcReply& reply) {
    if (method == target && reply.ok()) reply = refusal;
  }};
}

template <class Answer>
Sabotage EditDriverReplies(RpcMethod target, const std::function<void(Answer&)>& edit) {
  return {.reply = [=](RpcMethod method, RpcReply& reply) {
    if (method != target || !reply.ok()) return;
    Answer answer = DecodePd<Answer>(reply.payload).value();
    edit(answer);
    reply.payload = EncodePd(answer);
  }};
}

Sabotage RawScansOmitRows() {
  return EditReplies<kvrpcpb::RawScanResponse>(StoreMethod::kRawScan,
                                               [](kvrpcpb::RawScanResponse& response) { response.clear_kvs(); });
}

Sabotage RawScansAddRow() {
  return EditReplies<kvrpcpb::RawScanResponse>(StoreMethod::kRawScan, [](kvrpcpb::RawScanResponse& response) {
    if (response.kvs_size() > 0) response.add_kvs()->set_key(response.kvs(0).key() + "stray");
  });
}

Sabotage ScansAddRow() {
  return EditReplies<kvrpcpb::ScanResponse>(StoreMethod::kKvScan, [](kvrpcpb::ScanResponse& response) {
    if (response.pairs_size() == 0) return;
    kvrpcpb::KvPair stray = response.pairs(0);
    stray.mutable_key()->push_back('\0');
    *response.add_pairs() = stray;
  });
}

Sabotage ChangeOfAccessIgnored(accesspb::Change::Kind kind) {
  return EditRequests<accesspb::ChangeRequest>(AccessMethod::kChange, [kind](accesspb::ChangeRequest& request) {
    if (request.change().kind() == kind) request.mutable_change()->set_kind(accesspb::Change::IMPORT);
  });
}

/// Registrations of holds, or their releases, only read the state.
Sabotage HoldOrdersIgnored(bool releases) {
  return {.request = [releases](RpcMethod& method, Bytes& payload) {
    if (method != PdAdminMethod::kServiceSafePoint) return;
    if ((DecodePd<ServiceOrder>(payload).value().lifetime_ms == 0) != releases) return;
    method = PdAdminMethod::kGc;
    payload.clear();
  }};
}

/// Applies `edit` to the reply to each change of settings, and not to those to reads. For one client.
Sabotage EditSettingsChanges(const std::function<void(RpcReply&)>& edit) {
  const auto is_change = std::make_shared<bool>(false);
  const auto note = [is_change](RpcMethod& method, Bytes& payload) {
    if (method == ClusterMethod::kSettings) *is_change = !payload.empty();
  };
  const auto answer = [is_change, edit](RpcMethod method, RpcReply& reply) {
    if (method == ClusterMethod::kSettings && *is_change) edit(reply);
  };
  return {.request = note, .reply = answer};
}

struct SabotageCase {
  std::string what;
  SabotagedRun run;
  Sabotage sabotage;
  std::string violation;
};

void CheckAll(const std::vector<SabotageCase>& cases) {
  for (const SabotageCase& each : cases) {
    INFO(each.run.workload, ": ", each.what);
    CHECK(ViolationUnder(each.run, each.sabotage) == each.violation);
  }
}

TEST_CASE("Sabotage: something acknowledged is missing") {
  using enum OperationKind;
  const auto no_tenants = [](KeyspaceList& list) { list.keyspaces.resize(1); };
  CheckAll({
      {"a transfer", {.workload = "bank", .operations = 4}, LockInsteadOfWriting(), "wrong-version"},
      {"a switch", {.workload = "on-call", .operations = 4}, LockInsteadOfWriting(), "wrong-version"},
      {"a write", {.workload = "reread", .operations = 4}, LockInsteadOfWriting(), "wrong-version"},
      {"a keyspace",
       {.workload = "metadata", .kinds = {kAdd}, .operations = 2},
       EditDriverReplies<KeyspaceList>(PdAdminMethod::kKeyspaces, no_tenants),
       "wrong-metadata"},
      {"a hold",
       {.workload = "safe-points", .kinds = {kHold, kInspect}, .operations = 6},
       HoldOrdersIgnored(false),
       "protocol-violation"},
      {"a restored key", {.workload = "backup", .operations = 6}, RawScansOmitRows(), "protocol-violation"},
      {"a grant",
       {.workload = "access", .kinds = {kSwitch}, .clients = 3, .operations = 12},
       ChangeOfAccessIgnored(accesspb::Change::GRANT_ROLES),
       "outside-grant"},
      {"a key that tenants may not delete",
       {.workload = "access", .kinds = {kReadAll}, .operations = 1},
       RawScansOmitRows(),
       "outside-grant"},
  });
}

TEST_CASE("Sabotage: something is there that failed, was removed or was never written") {
  using enum OperationKind;
  const Status refusal(StatusCode::kInvalidArgument, "no");
  const auto other_value = [](kvrpcpb::RawCASResponse& response) {
    if (!response.succeed()) response.set_previous_value(MakeValue(999, 16));
  };
  const auto add_tenant = [](KeyspaceList& list) { list.keyspaces.push_back({.name = "tenant-1", .id = 77}); };
  const auto keep_limits = [](RpcMethod& method, Bytes& payload) {
    if (method == TrafficMethod::kLimit && DecodeKeyLimit(payload).value().per_second == 0)
      method = RpcOwnMethod::kEcho;
  };
  CheckAll({
      {"a refused put", {.workload = "register"}, RefuseAfterwards(StoreMethod::kRawPut, refusal), "garbage-read"},
      {"a refused element",
       {.workload = "set", .operations = 100},
       RefuseAfterwards(StoreMethod::kRawPut, refusal),
       "garbage-read"},
      {"the value that fails a swap",
       {.workload = "register", .kinds = {kPut, kSwap}},
       EditReplies<kvrpcpb::RawCASResponse>(StoreMethod::kRawCompareAndSwap, other_value),
       "garbage-read"},
      {"an aborted transfer", {.workload = "bank", .operations = 20}, DenyCommits(), "wrong-version"},
      {"an aborted switch", {.workload = "on-call", .operations = 4}, DenyCommits(), "wrong-version"},
      {"an aborted write", {.workload = "reread", .operations = 8}, DenyCommits(), "wrong-version"},
      {"a stray row", {.workload = "claim", .clients = 1, .operations = 2}, ScansAddRow(), "wrong-version"},
      {"a stray record", {.workload = "index", .kinds = {kImport}, .operations = 2}, ScansAddRow(), "index-differs"},
      {"a keyspace",
       {.workload = "metadata", .kinds = {kLookUp}, .operations = 1},
       EditDriverReplies<KeyspaceList>(PdAdminMethod::kKeyspaces, add_tenant),
       "wrong-metadata"},
      {"a released hold",
       {.workload = "safe-points",
        .kinds = {kHold, kInspect},
        .clients = 4,
        .operations = 50,
        .pause = milliseconds(500)},
       HoldOrdersIgnored(true),
       "protocol-violation"},
      {"a removed limit",
       {.workload = "key-limits", .kinds = {kLimit, kInspect}, .operations = 8},
       {.request = keep_limits},
       "wrong-limit"},
      {"a refused change",
       {.workload = "settings", .clients = 1, .operations = 8},
       EditSettingsChanges([refusal](RpcReply& reply) { reply = refusal; }),
       "wrong-settings"},
      {"a stray key in a restore", {.workload = "backup", .operations = 6}, RawScansAddRow(), "protocol-violation"},
      {"a revoked role",
       {.workload = "access", .kinds = {kSwitch}, .clients = 3, .operations = 3},
       ChangeOfAccessIgnored(accesspb::Change::REVOKE_ROLES),
       "outside-grant"},
  });
}

TEST_CASE("Sabotage: a refusal has no cause") {
  using enum OperationKind;
  const auto refused = [](const std::string& workload, OperationKind kind, RpcMethod method, const Status& refusal) {
    return SabotageCase{refusal.ToString(),
                        {.workload = workload, .kinds = {kind}, .clients = 1, .operations = 1},
                        RefuseAfterwards(method, refusal),
                        "unexplained-refusal"};
  };
  const Timestamp recent(UINT64_MAX / 2);
  const auto lack_memory = [](RedisWords& words) {
    if (words[0] == "INCR") words = {"EVAL", "return {err = 'OOM no room'}", "0"};
  };
  CheckAll({
      refused("register", kGet, StoreMethod::kRawGet, {StatusCode::kNoSpace, "the disk is full"}),
      refused("metadata", kLookUp, PdAdminMethod::kKeyspaces, AccessDenied("no")),
      refused("timestamps", kTakeIds, PdMethod::kIds, {StatusCode::kConflict, "no"}),
      refused("reread", kRemember, StoreMethod::kKvScan,
              {StatusCode::kInvalidArgument, EncodeReadTooOld(recent, recent)}),
      {"a batch within one region",
       {.workload = "batch", .kinds = {kWriteGroup}, .operations = 1},
       AnswerWithoutEffect(StoreMethod::kRawBatchPut,
                           [] {
                             kvrpcpb::RawBatchPutResponse response;
                             response.set_error("the keys lie in several regions");
                             return response.SerializeAsString();
                           }()),
       "unexplained-refusal"},
      {"OOM",
       {.workload = "redis", .kinds = {kIncrement}, .operations = 1},
       {.command = lack_memory},
       "unexplained-refusal"},
  });
}

TEST_CASE("Settings: a change that is outdated by its own first attempt, and then times out, has an unknown outcome") {
  const auto lose_answers = [has_applied = false](RpcReply& reply) mutable {
    if (!reply.ok()) return;
    if (std::exchange(has_applied, true)) {
      reply = Status(StatusCode::kUnavailable, "no leader");
    } else {
      EditMessage<clusterpb::Settings>(reply.payload, [](clusterpb::Settings& answer) { answer.set_outdated(true); });
    }
  };
  const SabotagedRun one_change{.workload = "settings", .kinds = {OperationKind::kPut}, .clients = 1, .operations = 1};
  CHECK(ViolationUnder(one_change, EditSettingsChanges(lose_answers)) == "holds");
}

}  // namespace
}  // namespace orrery::faults
