#pragma once

#include <cstdio>
#include <functional>
#include <random>
#include <string>
#include <vector>

#include "client/kv_client.h"
#include "runtime/clock.h"
#include "runtime/real/real_process.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"

/// What the programs of all releases share. Uses only what 6e614ba had.
namespace orrery::releases {

struct Connection {
  Runtime& runtime;
  RpcClient& rpc;
  std::vector<StoreId> stores;

  Deadline deadline() const { return Deadline::After(runtime.clock.Now(), seconds(90)); }
};

/// Runs `body` on a fiber as a client of the cluster in fixtures.py. `stores`: their ids, one digit each.
inline void Connect(const std::string& stores, const std::function<void(Connection&)>& body) {
  RealOptions options{.cluster = ClusterId(7), .node = NodeId(kClientNodeBit | std::random_device()())};
  options.log.level = LogLevel::kError;
  std::vector<StoreId> ids;
  for (const char digit : stores) {
    ids.emplace_back(digit - '0');
    options.addresses[NodeIdOf(ids.back())] = std::string("127.0.0.26:2600") + digit;
  }
  const Status ended = RealProcess::Create(options).value()->RunFiber([&](Runtime& runtime) {
    RpcTransport transport(RpcEnvironment::Of(runtime));
    RpcClient rpc(transport);
    Connection connection{runtime, rpc, ids};
    body(connection);
    return Status::Ok();
  });
  ORRERY_ASSERT_THAT(ended.ok(), ended.ToString());
}

inline void Must(const Status& status) {
  ORRERY_ASSERT_THAT(status.ok(), status.ToString());
}

/// Compresses well, but differs from place to place.
inline Bytes LargeValue(size_t bytes) {
  Bytes value(bytes, 'v');
  for (size_t i = 0; i < bytes; i += 30011) value[i] = static_cast<char>(i);
  return value;
}

/// Binary keys, the longest keys, an empty value, one that looks like a stored TTL, and a large one.
inline std::vector<KeyValue> SamplePairs() {
  std::vector<KeyValue> pairs = {{"empty", ""},
                                 {"suffix", Bytes(8, '\0') + '\1'},
                                 {"large", LargeValue(100'000)},
                                 {Bytes(kKeyBytesMax, 'k'), "longest"},
                                 {Bytes(kKeyBytesMax, '\xff'), "last"}};
  for (size_t length = 1; length <= 13; ++length) pairs.push_back({Bytes(length, '\0'), Bytes(length, '\xfe')});
  for (int byte = 1; byte < 256; byte += 9) pairs.push_back({Bytes(1, static_cast<char>(byte)), "\t\r\n\x80"});
  return pairs;
}

inline void PrintPair(ByteView key, ByteView value) {
  for (const char byte : key.substr(0, 24)) std::printf("%02x", static_cast<unsigned char>(byte));
  std::printf(" key %zu %08x value %zu %08x\n", key.size(), Crc32c(key), value.size(), Crc32c(value));
}

/// One pair a page, so that a page also ends at the longest key.
inline void DumpRaw(Connection& c) {
  KvClient kv(c.runtime, c.rpc, {.stores = c.stores, .attempt_timeout = seconds(10)});
  for (Bytes start;;) {
    const ScanResponse page = kv.Scan({.start = start, .limit = 1}, c.deadline()).value();
    if (page.pairs.empty()) return;
    PrintPair(page.pairs.front().key, page.pairs.front().value);
    start = page.pairs.front().key + '\0';
  }
}

}  // namespace orrery::releases
