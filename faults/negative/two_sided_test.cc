// Every workload has a test in which something is missing, and one in which something is extra.

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/kv_api.h"
#include "api/methods.h"
#include "api/pd/pd_admin_api.h"
#include "api/pd/pd_api.h"
#include "api/proto/coprocessor.pb.h"
#include "api/proto/feedpb.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "faults/negative/message_edits.h"
#include "faults/negative/sabotaged_run.h"
#include "workloads/redis/redis_workload.h"
#include "workloads/values.h"

namespace orrery::faults {
namespace {

enum class Side : uint8_t { kMissing, kExtra };

struct SidedCase {
  Side side;
  SabotagedRun run;
  Sabotage sabotage;
  std::string violation;  ///< The beginning of its name.
};

Sabotage OnMutations(const std::function<void(kvrpcpb::Mutation&)>& edit) {
  return EditRequests<kvrpcpb::PrewriteRequest>(StoreMethod::kKvPrewrite, [edit](kvrpcpb::PrewriteRequest& request) {
    for (kvrpcpb::Mutation& mutation : *request.mutable_mutations()) edit(mutation);
  });
}

Sabotage OnHolds(const std::function<void(ServiceOrder&)>& edit) {
  return {.request = [edit](RpcMethod& method, Bytes& payload) {
    if (method != PdAdminMethod::kServiceSafePoint) return;
    ServiceOrder order = DecodePd<ServiceOrder>(payload).value();
    edit(order);
    payload = EncodePd(order);
  }};
}

Sabotage OnChanges(const std::function<void(feedpb::Answer&)>& edit) {
  return EditReplies<feedpb::ChangesResponse>(StoreMethod::kChanges, [edit](feedpb::ChangesResponse& response) {
    for (feedpb::Answer& answer : *response.mutable_answers()) edit(answer);
  });
}

/// A transaction is lost as a whole, or stores a value that nobody wrote.
void AddTransactionalCases(std::vector<SidedCase>& cases) {
  const Sabotage lost = OnMutations([](kvrpcpb::Mutation& mutation) {
    mutation.set_op(kvrpcpb::Lock);
    mutation.clear_value();
  });
  const auto invented = [](const Bytes& value) {
    return OnMutations([value](kvrpcpb::Mutation& mutation) {
      if (!mutation.value().empty()) mutation.set_value(value);
    });
  };
  const auto add = [&](const SabotagedRun& run, const std::string& if_lost, const std::string& if_invented) {
    const Bytes value = run.workload.starts_with("append") ? MakeList({999'999}, 16) : MakeValue(999'999, 16);
    cases.push_back({Side::kMissing, run, lost, if_lost});
    cases.push_back({Side::kExtra, run, invented(value), if_invented});
  };
  for (const char* workload : {"keyspaces", "overtaken", "foreign", "stepwise"}) {
    const OperationKind kind = workload == std::string("stepwise") ? OperationKind::kTransact : OperationKind::kPut;
    add({.workload = workload, .kinds = {kind}, .operations = 3}, "wrong-version", "wrong-version");
  }
  const std::string cycle = "G";  // Which one depends on the schedule.
  add({.workload = "append", .operations = 4}, cycle, "garbage-read");
  add({.workload = "append-locked", .operations = 4}, cycle, "garbage-read");
  add({.workload = "cells", .operations = 4}, cycle, "garbage-read");
  add({.workload = "hot-lock", .clients = 1, .operations = 1}, "lost-update", "garbage-read");
  add({.workload = "bulk", .kinds = {OperationKind::kWriteGroup}, .clients = 1, .keys = 1, .operations = 1}, cycle,
      "garbage-read");
}

void AddRawCases(std::vector<SidedCase>& cases) {
  using enum OperationKind;
  const auto swap_to = [](uint64_t number) {
    return EditRequests<kvrpcpb::RawCASRequest>(
        StoreMethod::kRawCompareAndSwap,
        [number](kvrpcpb::RawCASRequest& swap) { swap.set_value(MakeValue(number, 16)); });
  };
  const SabotagedRun counter{.workload = "counter", .clients = 1, .keys = 1, .operations = 1};
  cases.push_back({Side::kMissing, counter, swap_to(0), "counter-out-of-bounds"});
  cases.push_back({Side::kExtra, counter, swap_to(99), "counter-out-of-bounds"});
  const auto on_scans = [](const std::function<void(kvrpcpb::RawScanResponse&)>& edit) {
    return EditReplies<kvrpcpb::RawScanResponse>(StoreMethod::kRawScan, edit);
  };
  const Sabotage no_rows = on_scans([](kvrpcpb::RawScanResponse& page) { page.clear_kvs(); });
  const Sabotage stray_row = on_scans([](kvrpcpb::RawScanResponse& page) {
    if (page.kvs_size() > 0) page.add_kvs()->set_key(page.kvs(0).key() + "stray");
  });
  const SabotagedRun batch{.workload = "batch", .kinds = {kWriteGroup}, .operations = 1};
  cases.push_back({Side::kMissing, batch, no_rows, "nonlinearizable"});
  cases.push_back({Side::kExtra, batch, stray_row, "garbage-read"});
  const auto with_ttl = [](uint64_t from, uint64_t to) {
    return EditRequests<kvrpcpb::RawBatchPutRequest>(StoreMethod::kRawBatchPut, [=](kvrpcpb::RawBatchPutRequest& put) {
      std::replace(put.mutable_ttls()->begin(), put.mutable_ttls()->end(), from, to);
    });
  };
  const SabotagedRun expiries{.workload = "requests", .kinds = {kHold}, .clients = 4, .operations = 6};
  cases.push_back({Side::kMissing, expiries, with_ttl(0, 1), "wrong-response"});
  cases.push_back({Side::kExtra, expiries, with_ttl(1, 0), "wrong-response"});
}

void AddJobCases(std::vector<SidedCase>& cases) {
  const Sabotage no_changes = OnChanges([](feedpb::Answer& answer) { answer.clear_changes(); });
  const Sabotage repeated = OnChanges([](feedpb::Answer& answer) {
    if (answer.changes_size() > 0) *answer.add_changes() = feedpb::Change(answer.changes(0));
  });
  const SabotagedRun feed{.workload = "feed", .clients = 3, .operations = 4, .pause = milliseconds(100)};
  cases.push_back({Side::kMissing, feed, no_changes, "protocol-violation"});
  cases.push_back({Side::kExtra, feed, repeated, "protocol-violation"});
  const Sabotage longer = OnHolds([](ServiceOrder& order) { order.lifetime_ms *= 1000; });
  cases.push_back({Side::kExtra, feed, longer, "protocol-violation"});
  const SabotagedRun backups{.workload = "backup", .clients = 1, .operations = 12};
  const Sabotage shorter = OnHolds([](ServiceOrder& order) { order.lifetime_ms = order.lifetime_ms * 9 / 10; });
  cases.push_back(
      {Side::kMissing, {.workload = "backup", .clients = 3, .operations = 30}, shorter, "protocol-violation"});
  const Sabotage kept = OnHolds([at = Timestamp()](ServiceOrder& order) mutable {
    if (order.lifetime_ms == 0) order = {.service = order.service, .safe_point = at, .lifetime_ms = 1000};
    at = order.safe_point;
  });
  cases.push_back({Side::kExtra, backups, kept, "protocol-violation"});
}

void AddAdministrativeCases(std::vector<SidedCase>& cases) {
  using enum OperationKind;
  const Sabotage commits_all = EditRequests<kvrpcpb::PrewriteRequest>(StoreMethod::kKvPrewrite, [](auto& request) {
    request.set_primary_lock(request.mutations(0).key());
    request.clear_secondaries();
    request.set_use_async_commit(true);
  });
  cases.push_back({Side::kExtra, {.workload = "abandon", .operations = 4}, commits_all, "abandoned-transaction"});
  const Sabotage forgotten{.reply = [shown = 0](RpcMethod method, RpcReply& reply) mutable {
    if (method == PdAdminMethod::kShowStore && reply.ok() && ++shown > 10)
      reply = Status(StatusCode::kNotFound, "none");
  }};
  cases.push_back({Side::kMissing, {.workload = "metadata", .kinds = {kInspect}}, forgotten, "wrong-metadata"});
  const Sabotage gap{.reply = [](RpcMethod method, RpcReply& reply) {
    if (method != PdMethod::kOverview || !reply.ok()) return;
    PdOverview overview = DecodePd<PdOverview>(reply.payload).value();
    if (!overview.regions.empty()) overview.regions.pop_back();
    reply.payload = EncodePd(overview);
  }};
  // Its final reads do not end, which fails a simulation for lack of progress.
  cases.push_back({Side::kMissing, {.workload = "routing", .operations = 1}, gap, "undecided"});
  const Sabotage unasked{.reply = [](RpcMethod method, RpcReply& reply) {
    if (method != KvMethod::kMembers || !reply.ok()) return;
    MembersResponse members = Decode<MembersResponse>(reply.payload).value();
    members.cluster_version = 99;
    reply.payload = Encode(members);
  }};
  cases.push_back(
      {Side::kExtra, {.workload = "upgrade", .kinds = {kInspect}, .operations = 1}, unasked, "wrong-cluster-version"});
  // Concatenated messages parse as one.
  const Sabotage twice = EditReplies<coprocessor::Response>(
      StoreMethod::kCoprocessor, [](coprocessor::Response& rows) { rows.set_data(rows.data() + rows.data()); });
  cases.push_back({Side::kExtra, {.workload = "sql-types", .keys = 8}, twice, "wrong-computation"});
}

void AddRedisCases(std::vector<SidedCase>& cases) {
  const auto add = [&cases](Side side, std::vector<OperationKind> kinds, const Bytes& name,
                            const std::function<void(RedisWords&)>& rewrite, const std::string& violation) {
    const auto command = [name, rewrite](RedisWords& words) {
      if (words[0] == name) rewrite(words);
    };
    cases.push_back({side,
                     {.workload = "redis", .kinds = std::move(kinds), .keys = 1, .operations = 12},
                     {.command = command},
                     violation});
  };
  const auto in_script = [](const Bytes& code) {
    return [code](RedisWords& words) {
      words[0] = "1";
      words.insert(words.begin(), {"EVAL", code});
    };
  };
  const auto replace = [](const Bytes& text, const Bytes& by) {
    return [text, by](RedisWords& words) {
      if (const size_t at = words[1].find(text); at != Bytes::npos) words[1].replace(at, text.size(), by);
    };
  };
  const OperationKind tasks = RedeliveryOperations::kKind;
  add(Side::kMissing, {tasks}, "LPUSH", in_script("return 1"), "redis-redelivery");
  add(Side::kMissing, {tasks}, "BRPOP",
      in_script("local task = redis.call('RPOP', KEYS[1]) return task and {'', task}"), "redis-redelivery");
  add(
      Side::kExtra, {tasks}, "LPUSH", [](RedisWords& words) { words.push_back(Bytes(words.back())); },
      "redis-redelivery");
  add(Side::kExtra, {CacheOperations::kKind}, "SETNX", in_script("return redis.call('APPEND', KEYS[1], '')"),
      "redis-cache");
  add(Side::kMissing, {ScriptOperations::kKind}, "EVAL", replace("redis.call('INCR', ARGV[1] .. 'count')", "1"),
      "redis-script");
  add(
      Side::kExtra, {OperationKind::kTransact}, "HINCRBY", [](RedisWords& words) { words.back() += "0"; }, "pipeline");
  add(
      Side::kExtra, {OperationKind::kWriteGroup}, "APPEND", [](RedisWords& words) { words.back() += words.back(); },
      "shelf");
  const auto fall_silent = [settings = 0](RedisWords& words) mutable {
    if (words[0] == "CONFIG" && ++settings > 12) words.back() = "";
  };
  const SabotagedRun listener{
      .workload = "redis", .kinds = {CacheOperations::kKind}, .clients = 1, .operations = 44, .pause = seconds(1)};
  cases.push_back({Side::kMissing, listener, {.command = fall_silent}, "redis-cache"});
  const OperationKind large = LargeValueOperations::kKind;
  add(
      Side::kMissing, {large}, "RPUSH", [](RedisWords& words) { words.resize(3); }, "redis-large-value");
  add(
      Side::kExtra, {large}, "RPUSH", [](RedisWords& words) { words.emplace_back("extra"); }, "redis-large-value");
}

std::vector<SidedCase> SidedCases() {
  std::vector<SidedCase> cases;
  for (const auto add : {AddTransactionalCases, AddRawCases, AddJobCases, AddAdministrativeCases, AddRedisCases}) {
    add(cases);
  }
  return cases;
}

/// The files that have the other tests, by workload.
std::map<std::string, std::string> SidedTestsElsewhere(Side side) {
  std::map<std::string, std::string> tests = {{"timestamps", "workloads/timestamp_workload_test.cc"},
                                              {"etcd", "workloads/etcd/etcd_ledger_test.cc, etcd_model_test.cc"}};
  // One test serves both sides of `shards`: a replica that is missing at one shard is extra at another.
  std::vector<std::string> sabotaged = {"register", "set",    "bank",  "on-call",     "claim",
                                        "reread",   "index",  "sql",   "safe-points", "key-limits",
                                        "settings", "access", "shards"};
  if (side == Side::kMissing) sabotaged.insert(sabotaged.end(), {"abandon", "sql-types", "upgrade"});
  if (side == Side::kExtra) sabotaged.insert(sabotaged.end(), {"metadata", "routing"});
  for (const std::string& workload : sabotaged) tests[workload] = "faults/negative/workload_sabotage_test.cc";
  return tests;
}

TEST_CASE("Two sides: workloads report what is missing and what is extra") {
  for (const SidedCase& each : SidedCases()) {
    INFO(each.run.workload, std::string(each.side == Side::kMissing ? ": missing" : ": extra"));
    const std::string violation = ViolationUnder(each.run, each.sabotage);
    CHECK_MESSAGE(violation.starts_with(each.violation), violation);
  }
}

TEST_CASE("Two sides: no workload lacks a test of either") {
  for (const Side side : {Side::kMissing, Side::kExtra}) {
    std::set<std::string> tested;
    for (const auto& [workload, file] : SidedTestsElsewhere(side)) tested.insert(workload);
    for (const SidedCase& each : SidedCases()) {
      if (each.side == side) tested.insert(each.run.workload);
    }
    for (const WorkloadInfo& workload : AllWorkloads()) {
      CHECK_MESSAGE(tested.contains(std::string(workload.name)), std::string(workload.name));
    }
  }
}

}  // namespace
}  // namespace orrery::faults
