#include "cli/serve/store_shards.h"

#include <doctest/doctest.h>

#include "server/redis/cluster/door_name.h"

namespace orrery::cli {
namespace {

StoreArguments JoiningShard(const std::string& advertised, uint32_t shard) {
  StoreArguments given;
  given.join = given.advertise = advertised;
  given.data_directory = "data";
  given.log.path = "store.log";
  given.shards.count = "4";
  given.shards.number = shard;
  return LoadStoreSettings(given).value().arguments;
}

TEST_CASE("Shards: auto follows the cores and the memory, and never leaves out a shard that has data") {
  constexpr uint64_t kGiB = uint64_t{1} << 30;
  CHECK(AutomaticShards(16, 8 * kGiB, 1) == 16);
  CHECK(AutomaticShards(16, kGiB, 1) == 4);
  CHECK(AutomaticShards(16, kGiB / 8, 1) == 1);
  CHECK(AutomaticShards(256, 0, 1) == 64);
  CHECK(AutomaticShards(2, 8 * kGiB, 6) == 6);
}

TEST_CASE("Shards: ports, files and labels follow from the machine's") {
  StoreArguments third = JoiningShard("db1.example", 2);
  CHECK(third.address == "db1.example:7702");
  CHECK(third.listen_address == "[::]:7702");
  CHECK(third.status_address == "db1.example:7782");
  CHECK(third.client_addresses[kTikvDoor] == "db1.example:20162");
  CHECK(third.client_addresses[kRedisDoor] == "db1.example:6379");
  CHECK(third.client_addresses[kPdDoor] == kNoAddress);
  CHECK(third.data_directory == "data/shard-2");
  CHECK(third.log.path == "store.log.shard-2");
  CHECK(third.labels == std::vector<std::string>{"shard=2", "host=db1.example-7700"});
  CHECK(JoiningShard("db1.example", 0).labels == std::vector<std::string>{"host=db1.example-7700"});
  const std::string domain = std::string(60, 'd') + ".example";
  CHECK(JoiningShard(domain + "1", 0).labels != JoiningShard(domain + "2", 0).labels);
  CHECK(JoiningShard(domain, 0).labels.front().size() == std::string("host=").size() + 64);
}

}  // namespace
}  // namespace orrery::cli
