#include "faults/inject/low_memory.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "api/methods.h"
#include "api/proto/kvrpcpb.pb.h"
#include "api/protocol/resp/redis_visit.h"
#include "faults/inject/port_stranger.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"
#include "workloads/tikv/grpc_line.h"

namespace orrery::faults {
namespace {

/// One between each two thresholds of docs/reference/limits.md.
constexpr std::array<int64_t, 4> kMilderPercents = {85, 97, 102, 107};
constexpr double kExhaustedShare = 0.6;
constexpr double kHoardShare = 0.7;

constexpr size_t kHoardBytes = kSimulatedMemoryLimit / 8;
constexpr size_t kHoarders = 8;
constexpr size_t kBytesPerHoarder = kHoardBytes / kHoarders;
/// Above all thresholds of the account, and then below each.
constexpr std::array<size_t, 4> kPieceBytes = {kBytesPerHoarder, 200'000, 3900, 900};
constexpr size_t kPipelineBytes = size_t{64} << 10;
/// Together more than a listener always serves.
constexpr size_t kConnectionsPerHoarder = 10;
constexpr Duration kStepPatience = milliseconds(200);
constexpr Duration kLookInterval = milliseconds(10);

/// What is sent first on a connection.
RedisCommands Opening(std::string_view how) {
  if (how == "multi") return {{"MULTI"}};
  return how == "blpop" ? RedisCommands{{"BLPOP", "hoard/empty", "0"}} : RedisCommands();
}

/// What makes a store keep about as many bytes as `piece` has.
RedisCommands Keeping(std::string_view how, const Bytes& piece) {
  if (how == "subscribe") return {{"SUBSCRIBE", piece}};
  if (how == "psubscribe") return {{"PSUBSCRIBE", piece}};
  if (how == "watch") return {{"WATCH", piece}};
  if (how == "scripts") return {{"EVAL_RO", "return 1 --" + piece, "0"}};
  if (how != "setbit") return {{"ECHO", piece}};
  const Bytes key = piece.substr(0, piece.find('.'));
  return {{"MULTI"},
          {"SETBIT", key, std::to_string(8 * piece.size()), "1"},
          {"BITOP", "NOT", key, key},
          {"KEYS", "hoard/empty*"},
          {"DEL", key},
          {"EXEC"}};
}

/// One client. It goes on with smaller pieces when it is refused.
class Hoarder {
 public:
  Hoarder(SimCluster& cluster, ClientHost& host, const FaultEntry& fault, size_t number,
          const std::function<bool()>& is_over)
      : cluster_(cluster),
        host_(host),
        how_(fault.how),
        store_(StoreOf(fault.targets.at(0))),
        number_(number),
        is_over_(is_over) {}

  void Run() {
    if (how_ == "grpc") return AskByGrpc();
    if (how_ == "crowd") return Crowd();
    const std::string address = cluster_.RedisAddresses().at(store_.value() - 1);
    std::vector<RedisVisit> visits;
    for (const size_t piece_bytes : kPieceBytes) {
      Result<RedisVisit> visit = RedisVisit::Open(host_.runtime(), address, host_.DeadlineIn(kStepPatience));
      if (!visit.ok()) break;
      visit->set_password(SimCluster::RedisPassword());
      // Smaller bitmaps would only be ordinary writes.
      if (AskByRedis(visits.emplace_back(*std::move(visit)), piece_bytes).ok() || how_ == "setbit") break;
    }
    AwaitEnd();
  }

 private:
  /// Each is unlike all others.
  Bytes NextPiece(size_t bytes) {
    Bytes piece = fmt::format("hoard/{}/{}", number_, ++pieces_);
    piece.resize(bytes, '.');
    return piece;
  }

  Status AskByRedis(RedisVisit& visit, size_t piece_bytes) {
    const bool reads = how_ != "unread" && how_ != "blpop";
    RedisCommands commands = Opening(how_);
    for (size_t sent = 0; sent < kBytesPerHoarder && !is_over_(); commands.clear()) {
      for (const size_t before = sent; sent - before < kPipelineBytes; sent += piece_bytes) {
        for (RedisWords& words : Keeping(how_, NextPiece(piece_bytes))) commands.push_back(std::move(words));
      }
      ORRERY_PROBE(host_.runtime().probes, "faults.hoard.sent");
      ORRERY_RETURN_IF_ERROR(visit.Send(commands, host_.DeadlineIn(kStepPatience)));
      for (size_t i = 0; reads && i < commands.size(); ++i) {
        ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, visit.TakeAnswer(host_.DeadlineIn(kStepPatience)));
        ORRERY_RETURN_IF_ERROR(reply.Outcome());
      }
    }
    return Status::Ok();
  }

  void AskByGrpc() {
    kvrpcpb::RawGetRequest request;
    request.set_key(NextPiece(kBytesPerHoarder));
    ORRERY_PROBE(host_.runtime().probes, "faults.hoard.sent");
    GrpcLine line(host_.runtime(), cluster_.GrpcAddressesOf(store_).store);
    line.Ask("/tikvpb.Tikv/RawGet", request.SerializeAsString(), host_.DeadlineIn(kStepPatience),
             [](const Result<Bytes>&) {});
    AwaitEnd();
  }

  /// Idle connections to each port, and a large native request.
  void Crowd() {
    std::vector<std::unique_ptr<Stream>> streams;
    for (const std::string& address : ClientPortsOf(cluster_, store_)) {
      for (size_t i = 0; i < kConnectionsPerHoarder && !is_over_(); ++i) {
        auto stream = host_.runtime().streams.Connect(address, host_.DeadlineIn(kStepPatience));
        if (stream.ok()) streams.push_back(*std::move(stream));
      }
    }
    kvrpcpb::RawGetRequest request;
    request.set_key(NextPiece(kPieceBytes[1]));
    ORRERY_PROBE(host_.runtime().probes, "faults.hoard.sent");
    const Endpoint store{NodeIdOf(store_)};
    const Deadline deadline = host_.DeadlineIn(kStepPatience);
    host_.rpc().Call(store, StoreMethod::kRawGet, request.SerializeAsString(), deadline).status().IgnoreError();
    AwaitEnd();
  }

  void AwaitEnd() {
    while (!is_over_()) host_.runtime().scheduler.SleepFor(kLookInterval);
  }

  SimCluster& cluster_;
  ClientHost& host_;
  const std::string how_;
  const StoreId store_;
  const size_t number_;
  const std::function<bool()>& is_over_;
  size_t pieces_ = 0;
};

bool Serves(const ClusterShape& shape, std::string_view how) {
  if (how == "alone") return false;
  if (how == "crowd") return true;
  return how == "grpc" ? shape.tikv_clients : shape.redis;
}

}  // namespace

void DrawLowMemory(const ClusterShape& shape, Random& random, FaultEntry& fault) {
  const bool is_exhausted = random.Chance(kExhaustedShare);
  fault.amount = is_exhausted ? kExhaustedPercent + 1 : kMilderPercents.at(random.Below(kMilderPercents.size()));
  std::vector<std::string_view> ways = FaultFieldsOf(fault.kind).how;
  std::erase_if(ways, [&shape](std::string_view how) { return !Serves(shape, how); });
  fault.how =
      is_exhausted && !ways.empty() && random.Chance(kHoardShare) ? ways.at(random.Below(ways.size())) : "alone";
}

void BeginLowMemory(sim::World& world, NodeId node, int64_t percent) {
  ORRERY_PROBE(world.probes(), "faults.low_memory.begun");
  world.RuntimeOf(node).process.memory().set_limit(kSimulatedMemoryLimit);
  world.SetResidentBytes(node, kSimulatedMemoryLimit / 100 * static_cast<size_t>(percent));
}

void EndLowMemory(sim::World& world, NodeId node) {
  if (world.ResidentBytes(node) == 0) return;
  world.RuntimeOf(node).process.memory().set_limit(0);
  world.SetResidentBytes(node, 0);
}

void Hoard(SimCluster& cluster, ClientHost& host, const FaultEntry& fault, const std::function<bool()>& is_over) {
  if (!Serves(cluster.shape(), fault.how)) return;
  std::vector<Task> hoarders;
  hoarders.reserve(kHoarders);
  for (size_t number = 0; number < kHoarders; ++number) {
    hoarders.push_back(host.runtime().domain.Spawn({"hoarder", HashCombine(Hash64(fault.id), number)}, [&, number] {
      Hoarder(cluster, host, fault, number, is_over).Run();
    }));
  }
  for (Task& hoarder : hoarders) hoarder.Join();
}

}  // namespace orrery::faults
