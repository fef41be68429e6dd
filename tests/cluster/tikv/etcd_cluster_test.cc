#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/pd/pd_admin_api.h"
#include "api/proto/etcdcallpb.pb.h"
#include "client/backup/etcd_keys.h"
#include "client/backup/restore.h"
#include "faults/cluster/sim_observer.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "tests/cluster/tikv/pd_test_cluster.h"
#include "workloads/backup/memory_store.h"
#include "workloads/workload.h"

namespace orrery::faults {
namespace {

/// Edits a message from the server; nullopt drops it.
using Falsify = std::function<std::optional<Bytes>(const std::string& path, Bytes message)>;

class FalsifyingGateway final : public PdGateway {
 public:
  FalsifyingGateway(PdGateway& inner, Falsify falsify) : inner_(inner), falsify_(std::move(falsify)) {}

  Result<Reply> Call(const std::string& path, const Bytes& request, Deadline deadline) override {
    return inner_.Call(path, request, deadline);
  }
  Result<Reply> Get(const std::string& target, Deadline deadline) override { return inner_.Get(target, deadline); }
  Result<std::unique_ptr<PdStream>> Open(const std::string& path, size_t member, Deadline deadline) override {
    ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<PdStream> stream, inner_.Open(path, member, deadline));
    return std::unique_ptr<PdStream>(std::make_unique<Falsified>(std::move(stream), path, falsify_));
  }

 private:
  class Falsified final : public PdStream {
   public:
    Falsified(std::unique_ptr<PdStream> inner, std::string path, const Falsify& falsify)
        : inner_(std::move(inner)), path_(std::move(path)), falsify_(falsify) {}
    void Send(ByteView message) override { inner_->Send(message); }
    Result<Bytes> Receive(Deadline deadline) override {
      while (true) {
        ORRERY_ASSIGN_OR_RETURN(Bytes message, inner_->Receive(deadline));
        if (std::optional<Bytes> edited = falsify_(path_, std::move(message))) return *std::move(edited);
      }
    }

   private:
    std::unique_ptr<PdStream> inner_;
    std::string path_;
    const Falsify& falsify_;
  };

  PdGateway& inner_;
  Falsify falsify_;
};

template <class Response>
Falsify Editing(const std::string& method, const std::function<void(Response&)>& edit) {
  return [=](const std::string& path, Bytes message) -> std::optional<Bytes> {
    if (!path.ends_with(method)) return message;
    Response response;
    REQUIRE(response.ParseFromString(message));
    edit(response);
    return response.SerializeAsString();
  };
}

/// Empty if the invariant holds. The workload takes the cluster for finalized in any case.
std::string EtcdViolationUnder(const Falsify& falsify, bool finalizes = true) {
  PdTestCluster test(true);
  if (finalizes) test.Finalize();
  ClusterShape shape = test.simulated().shape();
  shape.finalized = true;
  const SimObserver observer(test.simulated(), shape, [](Duration span) { return span; });
  FalsifyingGateway gateway(*test.simulated().Client(0).pd_gateway(), falsify);
  const std::unique_ptr<Workload> workload = MakeWorkload("etcd", {.clients = 1, .keys = 2}).value();
  test.RunClient([&](ClientHost& host) {
    WorkloadClient client{.runtime = host.runtime(),
                          .kv = host.kv(),
                          .index = 0,
                          .random = Random(7),
                          .pd = &host.pd(),
                          .observer = &observer,
                          .rpc = &host.rpc(),
                          .pd_gateway = &gateway};
    for (int i = 0; i < 150 && workload->Judge().verdict == LawReport::Verdict::kHolds; ++i) {
      workload->Step(client);
      host.runtime().scheduler.SleepFor(milliseconds(100));
    }
  });
  const LawReport report = workload->Judge();
  CHECK((report.law.empty() || report.law == "wrong-etcd-history" || report.law == "unexplained-refusal"));
  return report.words;
}

TEST_CASE("etcd: the workload notices falsified replies") {
  using namespace etcdserverpb;
  const auto honest = [](const std::string&, Bytes message) { return message; };
  CHECK(EtcdViolationUnder(honest).empty());
  CHECK(EtcdViolationUnder(honest, /*finalizes=*/false).find("a finalized cluster asks for an upgrade") !=
        std::string::npos);
  const auto stale = [](RangeResponse& response) { response.mutable_header()->set_revision(1); };
  CHECK(EtcdViolationUnder(Editing<RangeResponse>("Range", stale)).starts_with("a reply has revision 1"));
  const auto gap = [](WatchResponse& response) {
    if (!response.events().empty()) response.mutable_events()->DeleteSubrange(0, 1);
  };
  CHECK_FALSE(EtcdViolationUnder(Editing<WatchResponse>("Watch", gap)).empty());
  // Generated requests ask only about leases of an hour or more, and their model would notice first.
  const auto early = [](LeaseTimeToLiveResponse& response) {
    if (response.grantedttl() < 3600) response.set_ttl(-1);
  };
  CHECK(EtcdViolationUnder(Editing<LeaseTimeToLiveResponse>("TimeToLive", early)) ==
        "a lease has expired within its TTL");
}

TEST_CASE("etcd: writes need cluster version 3, and a TiDB server's registration holds garbage collection") {
  PdTestCluster test(true);
  const auto put = [&test] {
    Status status;
    test.RunClient([&](ClientHost& host) {
      etcdserverpb::PutRequest request;
      request.set_key("/tidb/server/info/1");
      const auto stream = host.pd_gateway()->Open("/etcdserverpb.KV/Put", 0, host.DeadlineIn(seconds(5))).value();
      stream->Send(request.SerializeAsString());
      status = stream->Receive(host.DeadlineIn(seconds(5))).status();
    });
    return status;
  };
  const auto holds = [&test] {
    std::string names;
    test.RunClient([&](ClientHost& host) {
      const GcOverview gc =
          host.pd().Call<GcOverview>(PdAdminMethod::kGc, Bytes(), host.DeadlineIn(seconds(5))).value();
      for (const ServiceOverview& service : gc.services) names += service.service;
    });
    return names;
  };
  CHECK(put().message() == "writing through etcd's API needs cluster version 3: see orrery ctl upgrade");
  CHECK(holds().empty());
  test.Finalize();
  CHECK(put().ok());
  CHECK(holds() == "gc_worker");
}

/// Puts a key through `member`, and then watches it there from now on. Returns the revisions of the put and of the
/// watcher's creation.
Result<std::pair<int64_t, int64_t>> PutThenWatch(ClientHost& host, size_t member) {
  const Deadline deadline = host.DeadlineIn(seconds(10));
  ORRERY_ASSIGN_OR_RETURN(const auto puts, host.pd_gateway()->Open("/etcdserverpb.KV/Put", member, deadline));
  ORRERY_ASSIGN_OR_RETURN(const auto watches, host.pd_gateway()->Open("/etcdserverpb.Watch/Watch", member, deadline));
  etcdserverpb::PutRequest put;
  put.set_key("k");
  puts->Send(put.SerializeAsString());
  ORRERY_ASSIGN_OR_RETURN(const Bytes put_answer, puts->Receive(deadline));
  etcdserverpb::WatchRequest watch;
  watch.mutable_create_request()->set_key("k");
  watches->Send(watch.SerializeAsString());
  ORRERY_ASSIGN_OR_RETURN(const Bytes watch_answer, watches->Receive(deadline));
  etcdserverpb::PutResponse written;
  etcdserverpb::WatchResponse created;
  REQUIRE((written.ParseFromString(put_answer) && created.ParseFromString(watch_answer) && created.created()));
  return std::pair(written.header().revision(), created.header().revision());
}

TEST_CASE("etcd: a watch from now on begins after the puts that its member has acknowledged") {
  PdTestCluster test(true);
  test.Finalize();
  test.RunClient([](ClientHost& host) {
    int judged = 0;
    for (size_t round = 0; round < 150; ++round) {
      const auto revisions = PutThenWatch(host, round);
      if (!revisions.ok()) continue;  // Simulated queues are full now and then.
      CHECK(revisions->first <= revisions->second);
      ++judged;
    }
    CHECK(judged > 100);
  });
}

TEST_CASE("etcd: a renewal does not wait behind other requests") {
  PdTestCluster test(false);
  test.Finalize();
  test.RunClient([](ClientHost& host) {
    etcdcallpb::Reply reply;
    REQUIRE(reply.ParseFromString(host.pd().Ask(ClusterMethod::kEtcd, Bytes(), host.DeadlineIn(seconds(5))).value()));
    int answered = 0;
    std::optional<int> before_renewal;
    const auto send = [&](const etcdcallpb::Call& call) {
      host.rpc().CallThen({NodeIdOf(StoreId(reply.leader()))}, ClusterMethod::kEtcd, call.SerializeAsString(),
                          host.DeadlineIn(seconds(60)), [&, renews = call.has_renew()](const RpcReply& answer) {
                            if (answer.ok() && renews && !before_renewal) before_renewal = answered;
                            if (answer.ok() && !renews) ++answered;
                          });
    };
    etcdcallpb::Call call;
    call.mutable_put()->set_key("k");
    call.mutable_put()->set_value(Bytes(size_t{300} << 10, 'v'));
    call.set_term(reply.term());
    call.set_number(1);
    while (answered == 0) {
      send(call);
      call.set_number(call.number() + 1);
      host.runtime().scheduler.SleepFor(seconds(1));
    }
    call.Clear();
    call.mutable_range()->set_key("k");
    for (int i = 0; i < 30; ++i) send(call);  // A batch for each.
    call.mutable_renew()->add_leases(1);
    call.clear_range();
    for (int i = 0; i < 2; ++i) send(call);
    host.runtime().scheduler.SleepFor(seconds(61));
    CHECK(answered > 15);
    CHECK(before_renewal.value_or(answered) < 10);
  });
}

TEST_CASE("etcd: the leader executes a forwarded write once, and only in the term that it names") {
  PdTestCluster test(false);
  test.Finalize();
  test.RunClient([](ClientHost& host) {
    etcdcallpb::Reply reply;
    REQUIRE(reply.ParseFromString(host.pd().Ask(ClusterMethod::kEtcd, Bytes(), host.DeadlineIn(seconds(5))).value()));
    const auto send = [&](uint64_t term, uint64_t number) {
      etcdcallpb::Call call;
      call.mutable_put()->set_key("k");
      call.set_term(term);
      call.set_number(number);
      const Endpoint leader{NodeIdOf(StoreId(reply.leader()))};
      while (true) {
        const Status status =
            host.rpc()
                .Call(leader, ClusterMethod::kEtcd, call.SerializeAsString(), host.DeadlineIn(seconds(5)))
                .status();
        // Simulated queues are full now and then. A leader refuses another term as busy, too.
        if (status.code() != StatusCode::kBusy || status.message() == "the leader was just elected")
          return status.code();
      }
    };
    CHECK(send(reply.term() - 1, 2) == StatusCode::kBusy);
    CHECK(send(reply.term(), 2) == StatusCode::kOk);
    CHECK(send(reply.term(), 1) == StatusCode::kOk);
    CHECK(send(reply.term(), 3) == StatusCode::kOk);
    CHECK(send(reply.term(), 2) == StatusCode::kUnknownOutcome);
    CHECK(send(reply.term(), 100'000) == StatusCode::kOk);
    CHECK(send(reply.term(), 4) == StatusCode::kUnknownOutcome);
  });
}

TEST_CASE("etcd: a backup's keys need cluster version 3, and are restored while the leader changes") {
  PdTestCluster test(false);
  const auto reach = [&](ClientHost& host) {
    return backup::Cluster(host.runtime(), host.rpc(), host.kv(), &host.pd(), {.stores = test.simulated().stores()},
                           minutes(2));
  };
  MemoryObjectStore objects;
  backup::Repository repository(objects);
  backup::Manifest manifest;
  for (int key = 0; key < 3000; ++key) manifest.etcd_keys[std::to_string(key)] = std::to_string(-key);
  backup::RestoreOptions options;
  options.source = "keys";
  options.target = backup::ScopeOf(std::nullopt, true);
  options.with_access = true;
  test.RunClient([&](ClientHost& host) {
    backup::Cluster cluster = reach(host);
    CHECK(backup::ExportEtcdKeys(cluster).value().empty());
    CHECK(backup::Restore(cluster, repository, manifest, options).status().message() ==
          "this needs cluster version 3: run `orrery ctl upgrade finalize`");
  });
  test.Finalize();
  test.RunClient([&](ClientHost& host) {
    backup::Cluster cluster = reach(host);
    size_t keys_at_pause = 0;
    const Task pauser = host.runtime().domain.Spawn("pauser", [&] {
      while (keys_at_pause == 0) keys_at_pause = backup::ExportEtcdKeys(cluster).value().size();
      test.world().Pause(NodeIdOf(test.simulated().oracle().LeaderOf(kPdRegion)));
    });
    REQUIRE(backup::ImportEtcdKeys(cluster, manifest.etcd_keys).ToString() == "OK");
    CHECK((keys_at_pause > 0 && keys_at_pause < manifest.etcd_keys.size()));
    CHECK(backup::ExportEtcdKeys(cluster).value() == manifest.etcd_keys);
  });
}

}  // namespace
}  // namespace orrery::faults
