// Each invariant of the workloads that speak the native protocol fails when requests or replies are falsified.

#include <doctest/doctest.h>

#include <optional>

#include "api/access_denied.h"
#include "api/methods.h"
#include "api/pd_api.h"
#include "api/proto/accesspb.pb.h"
#include "api/proto/kvrpcpb.pb.h"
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

template <class Message>
void EditMessage(Bytes& payload, const std::function<void(Message&)>& edit) {
  Message message;
  ORRERY_ASSERT(message.ParseFromString(payload));
  edit(message);
  payload = message.SerializeAsString();
}

template <class Message>
Sabotage EditRequests(RpcMethod target, const std::function<void(Message&)>& edit) {
  return {.request = [=](RpcMethod& method, Bytes& payload) {
    if (method == target) EditMessage(payload, edit);
  }};
}

template <class Message>
Sabotage EditReplies(RpcMethod target, const std::function<void(Message&)>& edit) {
  return {.reply = [=](RpcMethod method, RpcReply& reply) {
    if (method == target && reply.ok()) EditMessage(reply.payload, edit);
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
      if (method == target) reply = Status(StatusCode::kVersionMismatch, "this needs cluster version 3");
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

}  // namespace
}  // namespace orrery::faults
