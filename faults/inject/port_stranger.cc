#include "faults/inject/port_stranger.h"

#include <array>
#include <memory>

#include "runtime/base/probe.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery::faults {
namespace {

constexpr Duration kVisitPatience = milliseconds(200);
constexpr int64_t kVisitsMin = 5;
constexpr int64_t kVisitsMax = 20;

Bytes Noise(Random& random) {
  Bytes bytes;
  const uint64_t size = 1 + random.Below(200);
  random.Fill(bytes, size);
  return bytes;
}

/// Requires: fewer than 256 bytes.
Bytes Http2Frame(char type, char flags, char stream, const Bytes& payload) {
  return Bytes{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} + payload;
}

/// As HPACK writes a field that it does not index. Requires: fewer than 127 bytes each.
Bytes Http2Field(const Bytes& name, const Bytes& value) {
  return Bytes{0, static_cast<char>(name.size())} + name + static_cast<char>(value.size()) + value;
}

/// The beginning of a connection with one call, whose message is noise.
Bytes NoisyGrpcCall(Random& random) {
  constexpr char kData = 0;
  constexpr char kHeaders = 1;
  constexpr char kSettings = 4;
  constexpr char kEndStream = 1;
  constexpr char kEndHeaders = 4;
  constexpr std::array kPaths = {"/nobody.Nothing/Never", "/tikvpb.Tikv/RawGet", "/pdpb.PD/GetRegion"};
  const Bytes fields = Http2Field(":method", "POST") + Http2Field(":scheme", "http") +
                       Http2Field(":path", kPaths.at(random.Below(kPaths.size()))) + Http2Field(":authority", "store") +
                       Http2Field("content-type", "application/grpc") + Http2Field("te", "trailers");
  const Bytes message = Noise(random);
  return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Http2Frame(kSettings, 0, 0, "") +
         Http2Frame(kHeaders, kEndHeaders, 1, fields) +
         Http2Frame(kData, kEndStream, 1, Bytes{0, 0, 0, 0, static_cast<char>(message.size())} + message);
}

Bytes Repeated(ByteView request, uint64_t times) {
  Bytes bytes;
  for (uint64_t i = 0; i < times; ++i) bytes += request;
  return bytes;
}

Bytes AnyProtocol(Random& random) {
  switch (random.Below(7)) {
    case 0: return Noise(random);
    case 1: return "\x16\x03\x01" + Noise(random);  // A TLS handshake.
    case 2: return "PRI" + Noise(random);
    case 3: return Repeated("GET /nothing HTTP/1.1\r\nHost: store\r\n\r\n", 1 + random.Below(50));
    case 4: return Repeated("*1\r\n$4\r\nPING\r\n", 1 + random.Below(50));
    default: return NoisyGrpcCall(random);
  }
}

Bytes DrawVisit(Random& random) {
  Bytes bytes = AnyProtocol(random);
  const size_t place = random.Below(bytes.size());
  switch (random.Below(4)) {
    case 0: bytes.resize(place + 1); break;
    case 1: bytes[place] = static_cast<char>(random.NextU64()); break;
    default: break;
  }
  return bytes;
}

}  // namespace

std::vector<std::string> ClientPortsOf(const SimCluster& cluster, StoreId store) {
  std::vector<std::string> addresses;
  if (cluster.shape().redis) addresses.push_back(cluster.RedisAddresses().at(store.value() - 1));
  if (cluster.shape().tikv_clients) {
    const TikvAddresses grpc = cluster.GrpcAddressesOf(store);
    addresses.insert(addresses.end(), {grpc.store, grpc.placement});
  }
  return addresses;
}

void VisitPorts(const SimCluster& cluster, ClientHost& host, const FaultEntry& fault,
                const std::function<bool()>& stopped) {
  const std::vector<std::string> addresses = ClientPortsOf(cluster, StoreOf(fault.targets.at(0)));
  if (addresses.empty()) return;
  Runtime& runtime = host.runtime();
  const Random draw(static_cast<uint64_t>(fault.amount));
  const int64_t count = draw.Split("count").Between(kVisitsMin, kVisitsMax);
  for (int64_t i = 0; i < count && !stopped(); ++i) {
    Random random = draw.Split(static_cast<uint64_t>(i));
    const std::string& address = addresses[random.Below(addresses.size())];
    const Result<std::unique_ptr<Stream>> stream = runtime.streams.Connect(address, host.DeadlineIn(kVisitPatience));
    if (stream.ok() && (*stream)->WriteAll(DrawVisit(random), host.DeadlineIn(kVisitPatience)).ok()) {
      ORRERY_PROBE(runtime.probes, "faults.stranger.port_visited");
    }
    // Some connections end while the store is still answering.
    const Duration stay = random.Chance(0.3) ? microseconds(random.Between(100, 2000)) : fault.lasts / count;
    runtime.scheduler.SleepFor(stay);
  }
}

}  // namespace orrery::faults
