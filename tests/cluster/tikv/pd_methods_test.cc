#include <doctest/doctest.h>
#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "api/proto/reflection.pb.h"
#include "faults/cluster/sim_observer.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "tests/cluster/tikv/pd_test_cluster.h"
#include "workloads/access/access_workload.h"
#include "workloads/workload.h"

namespace orrery::faults {
namespace {

/// The methods that no workload sends through its PdGateway, and why.
std::map<std::string, std::string> ExemptPdMethods() {
  return {
      {"/pdpb.PD/Tso", "TikvNetwork sends it for the timestamps of every workload"},
      {"/pdpb.PD/GetMinTS", "TikvNetwork sends it when a client looks for regions"},
      {"/meta_storagepb.MetaStorage/Get", "its answer is always empty"},
      {"/meta_storagepb.MetaStorage/Watch", "its answer is always empty"},
      {"/resource_manager.ResourceManager/ListResourceGroups", "its answer is constant"},
      {"/resource_manager.ResourceManager/GetResourceGroup", "its answers are constant"},
      {"/resource_manager.ResourceManager/AcquireTokenBuckets", "its answers are constant"},
      {"/resource_manager.ResourceManager/AddResourceGroup", "it is refused"},
      {"/resource_manager.ResourceManager/ModifyResourceGroup", "it is refused"},
      {"/resource_manager.ResourceManager/DeleteResourceGroup", "it is refused"},
      {"/etcdserverpb.Maintenance/Alarm", "it lists no alarm, or is refused"},
      {"/etcdserverpb.Maintenance/Status", "it describes one member, and changes nothing"},
      {"/grpc.health.v1.Health/Check", "it says only whether the process is stopping"},
      {"/grpc.health.v1.Health/Watch", "it says only whether the process is stopping"},
      {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", "its answers are constant"},
  };
}

class RecordingGateway final : public PdGateway {
 public:
  explicit RecordingGateway(PdGateway& inner) : inner_(inner) {}

  Result<Reply> Call(const std::string& path, const Bytes& request, Deadline deadline) override {
    Result<Reply> reply = inner_.Call(path, request, deadline);
    if (reply.ok()) answered_.insert(path);
    return reply;
  }
  Result<Reply> Get(const std::string& target, Deadline deadline) override { return inner_.Get(target, deadline); }
  Result<std::unique_ptr<PdStream>> Open(const std::string& path, size_t member, Deadline deadline) override {
    answered_.insert(path);
    return inner_.Open(path, member, deadline);
  }

  const std::set<std::string>& answered() const { return answered_; }

 private:
  PdGateway& inner_;
  std::set<std::string> answered_;
};

/// A server asserts that every method it registers is declared in the service that its reflection lists.
std::set<std::string> RegisteredPdMethods(PdTestCluster& test) {
  namespace reflection = grpc::reflection::v1;
  Result<reflection::ServerReflectionResponse> listed = Status(StatusCode::kTimeout, "not asked");
  test.RunClient([&listed](ClientHost& host) {
    reflection::ServerReflectionRequest request;
    request.set_list_services("*");
    listed = CallPd<reflection::ServerReflectionResponse>(*host.pd_gateway(),
                                                          "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                                                          request, host.DeadlineIn(seconds(10)));
  });
  REQUIRE(listed.ok());
  std::set<std::string> paths;
  for (const reflection::ServiceResponse& each : listed->list_services_response().service()) {
    if (each.name() == "grpc.reflection.v1alpha.ServerReflection") continue;  // An alias without a declaration.
    const auto* service = google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(each.name());
    REQUIRE_MESSAGE(service != nullptr, each.name());
    for (int i = 0; i < service->method_count(); ++i)
      paths.insert("/" + each.name() + "/" + service->method(i)->name());
  }
  return paths;
}

std::set<std::string> MethodsSentByWorkloads(PdTestCluster& test) {
  constexpr int kOperations = 200;
  const SimObserver observer(test.simulated(), test.simulated().shape(), [](Duration span) { return span; });
  RecordingGateway gateway(*test.simulated().Client(0).pd_gateway());
  // The workload `etcd` needs a finalized cluster, and `upgrade` one that is not.
  std::vector<WorkloadInfo> workloads = AllWorkloads();
  const auto is_etcd = [](const WorkloadInfo& info) { return std::string_view(info.name) == "etcd"; };
  std::stable_partition(workloads.begin(), workloads.end(), std::not_fn(is_etcd));
  for (const WorkloadInfo& info : workloads) {
    CAPTURE(info.name);
    if (is_etcd(info)) test.Finalize();
    const std::unique_ptr<Workload> workload = MakeWorkload(info.name, {.clients = 1, .keys = 2}).value();
    if (!workload->needs_simulator()) continue;
    if (auto* access = dynamic_cast<AccessWorkload*>(workload.get()))
      access->ServedAt(test.simulated().RedisAddresses());
    test.RunClient([&](ClientHost& host) {
      WorkloadClient client{.runtime = host.runtime(),
                            .kv = host.kv(),
                            .index = 0,
                            .random = Random(7),
                            .pd = &host.pd(),
                            .transactions = &host.transactions(),
                            .retention = test.simulated().shape().driver.versions_kept,
                            .observer = &observer,
                            .rpc = &host.rpc(),
                            .pd_gateway = &gateway,
                            .pd_v1_gateway = host.pd_v1_gateway(),
                            .pd_v1_raw_gateway = host.pd_v1_raw_gateway()};
      for (int i = 0; i < kOperations; ++i) {
        workload->Step(client);
        host.runtime().scheduler.SleepFor(milliseconds(200));
      }
    });
    const LawReport report = workload->Judge();
    CHECK_MESSAGE(report.verdict == LawReport::Verdict::kHolds, report.words);
  }
  return gateway.answered();
}

TEST_CASE("Placement driver: every gRPC method is sent by a workload, or exempt for a reason") {
  PdTestCluster test(true);
  const std::set<std::string> registered = RegisteredPdMethods(test);
  const std::set<std::string> sent = MethodsSentByWorkloads(test);
  const std::map<std::string, std::string> exempt = ExemptPdMethods();
  for (const std::string& path : registered) CHECK_MESSAGE(sent.contains(path) != exempt.contains(path), path);
  for (const auto& entry : exempt) CHECK_MESSAGE(registered.contains(entry.first), entry.first);
}

}  // namespace
}  // namespace orrery::faults
