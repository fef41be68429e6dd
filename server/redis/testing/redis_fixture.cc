#include "server/redis/testing/redis_fixture.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>

#include "client/pd_client.h"
#include "client/testing/fake_store.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"
#include "server/redis/cluster/cluster_storage.h"
#include "server/redis/session/service.h"
#include "sim/world.h"

namespace orrery::testing {
namespace {

constexpr StoreId kStore{1};
const NodeId kServer(2);
const NodeId kClient(3);

Deadline Soon(Runtime& runtime) {
  return Deadline::After(runtime.clock.Now(), seconds(20));
}

class ServerNode final : public Node {
 public:
  ServerNode(Runtime& runtime, const Bytes& password)
      : transport_(RpcEnvironment::Of(runtime)),
        rpc_(transport_),
        pd_(runtime, rpc_, {kStore}),
        redis_({.runtime = runtime,
                .storage = NewClusterRedisStorage(runtime, rpc_, pd_, {kStore}),
                .address = "0.0.0.0:6379",
                .password = password}) {
    REQUIRE(redis_.Open().ok());
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcClient rpc_;
  PdClient pd_;
  RedisService redis_;
};

class IdleNode final : public Node {
 public:
  void RequestStop() override {}
};

}  // namespace

RedisTestClient::RedisTestClient(Runtime& runtime) : runtime_(&runtime) {
  auto stream = runtime.streams.Connect("node2:6379", Soon(runtime));
  REQUIRE(stream.ok());
  stream_ = std::move(stream).value();
}

RedisTestClient::~RedisTestClient() = default;
RedisTestClient::RedisTestClient(RedisTestClient&&) noexcept = default;

void RedisTestClient::Send(const std::string& line) {
  REQUIRE(stream_->WriteAll(line + "\r\n", Soon(*runtime_)).ok());
}

std::string RedisTestClient::Read(Duration patience) {
  std::string answer;
  char piece[4096];
  while (true) {
    const Result<size_t> got = stream_->Read(piece, Deadline::After(runtime_->clock.Now(), patience));
    if (!got.ok() || *got == 0) break;
    answer.append(piece, *got);
  }
  std::string line;
  for (const char byte : answer) {
    if (byte != '\r') line += byte == '\n' ? ' ' : byte;
  }
  line.resize(line.find_last_not_of(' ') + 1);
  return line;
}

void RedisTestClient::Sleep(Duration span) {
  runtime_->scheduler.SleepFor(span);
}

std::vector<Bytes> TellRedis(const std::function<void(Runtime&)>& story, const Bytes& password) {
  sim::WorldOptions options;
  options.choices.calm.fill(true);
  sim::World world(options);
  FakeCluster cluster;
  cluster.Split("redis/00/m");
  bool done = false;
  Task task;
  const auto add = [&](NodeId node, auto make) { world.AddNode(node, make, {.has_engine = false}); };
  add(NodeIdOf(kStore), [&](Runtime& r) { return std::make_unique<FakeStore>(r, cluster); });
  add(kServer, [&](Runtime& r) { return std::make_unique<ServerNode>(r, password); });
  add(kClient, [&](Runtime&) { return std::make_unique<IdleNode>(); });
  world.BootAll();
  world.RunInNode(kClient, [&](Runtime& runtime) {
    task = runtime.domain.Spawn("story", [&] {
      story(runtime);
      done = true;
    });
  });
  world.RunUntil([&] { return done; }, minutes(30));
  CHECK(done);
  task.Reset();
  std::vector<Bytes> stored;
  for (const auto& [key, row] : cluster.rows.rows()) {
    const auto newest = std::find_if(row.versions.begin(), row.versions.end(),
                                     [](const auto& version) { return version.second.op != kvrpcpb::Lock; });
    if (newest != row.versions.end() && newest->second.op == kvrpcpb::Put) stored.push_back(key);
  }
  return stored;
}

void PlayRedisScripts(const std::function<void(const RedisStory&)>& tell) {
  std::set<std::filesystem::path> scripts;
  for (const auto& entry : std::filesystem::directory_iterator("server/redis/testing/transcripts"))
    scripts.insert(entry.path());
  CHECK(scripts.size() > 10);
  for (const std::filesystem::path& script : scripts) {
    INFO(script.string());
    std::ifstream lines(script);
    tell([&lines](RedisTestClient& redis) {
      std::string asked;
      for (std::string line; std::getline(lines, line);) {
        if (line.starts_with('#')) continue;
        if (line.starts_with("> ")) {
          asked = line.substr(2);
          redis.Send(asked);
          continue;
        }
        INFO(asked);
        CHECK(redis.Read() == line);
      }
    });
  }
}

}  // namespace orrery::testing
