#include "server/redis/testing/service_fixture.h"

#include <doctest/doctest.h>

#include "client/pd_client.h"
#include "client/testing/fake_store.h"
#include "embedded/core.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/cluster_storage.h"
#include "server/redis/data/backups.h"
#include "server/redis/data/embedded_storage.h"
#include "sim/world.h"

namespace orrery::testing {
namespace {

constexpr StoreId kRigStore{1};

/// Lets BGSAVE and LASTSAVE succeed on either backend. Its backups end at once and store nothing.
class StorageWithBackups final : public RedisStorage, private RedisBackups {
 public:
  explicit StorageWithBackups(std::unique_ptr<RedisStorage> storage) : storage_(std::move(storage)) {}

  Result<std::unique_ptr<RedisStorageTransaction>> Begin(Deadline deadline) override {
    return storage_->Begin(deadline);
  }
  bool replicated() const override { return storage_->replicated(); }
  bool PrefetchPays(const RedisHome& home) const override { return storage_->PrefetchPays(home); }
  uint32_t HeadBytes() override { return storage_->HeadBytes(); }
  RedisBackups* backups() override { return this; }

 private:
  void Begin(bool /*incremental*/) override {}
  const State& state() const override { return state_; }

  std::unique_ptr<RedisStorage> storage_;
  State state_;
};

class RigNode final : public Node {
 public:
  RigNode(Runtime& runtime, RedisBackend backend, const Bytes& password, Authority* authority,
          const std::function<void(const RedisRig&)>& story)
      : transport_(RpcEnvironment::Of(runtime)), rpc_(transport_), pd_(runtime, rpc_, {kRigStore}) {
    task_ = runtime.domain.Spawn("story", [this, &runtime, backend, password, authority, story] {
      if (backend == RedisBackend::kEmbedded) core_ = embedded::Core::Open(runtime, {}).value();
      service_.emplace(RedisService::Parts{
          .runtime = runtime,
          .storage = std::make_unique<StorageWithBackups>(
              core_ ? NewEmbeddedRedisStorage(*core_) : NewClusterRedisStorage(runtime, rpc_, pd_, {kRigStore})),
          .address = "0.0.0.0:6379",
          .password = password,
          .has_feed = [backend] { return backend == RedisBackend::kEmbedded; },
          .authority = authority});
      REQUIRE(service_->Open().ok());
      story({.runtime = runtime, .service = *service_});
    });
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcClient rpc_;
  PdClient pd_;
  std::unique_ptr<embedded::Core> core_;
  std::optional<RedisService> service_;
  Task task_;
};

}  // namespace

Deadline RedisRig::After(Duration span) const {
  return Deadline::After(runtime.clock.Now(), span);
}

RedisVisit RedisRig::Connect() const {
  return RedisVisit::Open(runtime, "node2:6379", After()).value();
}

RedisAnswer RedisRig::Ask(const RedisWords& words) const {
  RedisVisit visit = Connect();
  REQUIRE(visit.Send({words}, After()).ok());
  return visit.TakeAnswer(After()).value();
}

void RedisRig::PutRow(const Bytes& key, const Bytes& value) const {
  CHECK(service.Atomically({}, [&](RedisTransaction& transaction) { return transaction.PutRow(key, value); }).ok());
}

std::vector<KeyValue> RedisRig::Rows() const {
  std::vector<KeyValue> rows;
  const Status read = service.Atomically({}, [&](RedisTransaction& transaction) -> Status {
    ORRERY_ASSIGN_OR_RETURN(rows, transaction.Scan({.begin = "redis/", .end = "redis0"}));
    return Status::Ok();
  });
  CHECK(read.ok());
  return rows;
}

void WithRedis(RedisBackend backend, const std::function<void(const RedisRig&)>& story, const Bytes& password,
               Authority* authority) {
  INFO("embedded: ", (backend == RedisBackend::kEmbedded));
  FakeCluster cluster;
  cluster.Split("redis/00/m");
  bool done = false;
  const auto run = [&](const RedisRig& rig) {
    story(rig);
    done = true;
  };
  sim::WorldOptions options;
  options.choices.calm.fill(true);
  sim::World world(options);
  world.AddNode(NodeIdOf(kRigStore), [&](Runtime& runtime) { return std::make_unique<FakeStore>(runtime, cluster); },
                {.has_engine = false});
  world.AddNode(NodeId(2), [&](Runtime& runtime) {
    return std::make_unique<RigNode>(runtime, backend, password, authority, run);
  });
  world.BootAll();
  world.RunUntil([&] { return done; }, hours(24));
  CHECK(done);
}

void WithEachRedis(const std::function<void(const RedisRig&)>& story) {
  for (const RedisBackend backend : {RedisBackend::kCluster, RedisBackend::kEmbedded}) WithRedis(backend, story);
}

}  // namespace orrery::testing
