#include "pd/store_origins.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <utility>

#include "pd/testing/decided_pd.h"

namespace orrery {
namespace {

constexpr StoreOrigin kListedOrigin{StoreOrigin::Kind::kListed};
constexpr StoreOrigin kJoinedOrigin{StoreOrigin::Kind::kJoined};
constexpr StoreOrigin kShardOfOne{StoreOrigin::Kind::kShard, StoreId(1)};
constexpr StoreOrigin kShardOfTwo{StoreOrigin::Kind::kShard, StoreId(2)};

Registration Directory(uint64_t incarnation, const std::string& address,
                       std::map<std::string, std::string> labels = {}) {
  return {.cluster = DecidedPd::kCluster,
          .life = DecidedPd::Life(1001, incarnation),
          .address = address,
          .labels = std::move(labels)};
}

TEST_CASE("Store origins: a new directory takes only an id of its own origin") {
  for (const StoreOrigin owner : {kListedOrigin, kJoinedOrigin, kShardOfOne}) {
    DecidedPd pd(3);
    pd.Record({ClusterVersion{kClusterVersion}});
    REQUIRE(pd.Do(DecideRegister(pd.state, Directory(1, "a"), {})).ok());
    pd.Record({RecordOrigin(pd.state, DecidedPd::Life(1001), owner).value()});
    CHECK_FALSE(RecordOrigin(pd.state, DecidedPd::Life(1001), owner));
    for (const StoreOrigin other : {kListedOrigin, kJoinedOrigin, kShardOfOne, kShardOfTwo}) {
      CHECK(CheckOrigin(pd.state, Directory(1, "b"), other).ok());
      CHECK(CheckOrigin(pd.state, Directory(2, "b"), other).ok() == (other == owner));
      CHECK(CheckOrigin(pd.state, Directory(2, "a"), other).ok() == (other == owner || !other.shard_of.valid()));
    }
  }
}

TEST_CASE("Store origins: the ids that release 0.4.0 gave out are protected before any origin is recorded") {
  DecidedPd pd(3);
  pd.Record({IdsBelow{2000}});
  CHECK_FALSE(RecordOrigin(pd.state, DecidedPd::Life(1), kListedOrigin));
  SUBCASE("a store that has joined") {
    REQUIRE(pd.Do(DecideRegister(pd.state, Directory(1, "a"), {})).ok());
    CHECK(CheckOrigin(pd.state, Directory(2, "b"), kShardOfOne).code() == StatusCode::kConflict);
    CHECK(CheckOrigin(pd.state, Directory(2, "b", {{"shard", "1"}}), {}).code() == StatusCode::kConflict);
    CHECK(CheckOrigin(pd.state, Directory(2, "b"), kListedOrigin).code() == StatusCode::kConflict);
    CHECK(CheckOrigin(pd.state, Directory(2, "a"), kJoinedOrigin).ok());
  }
  SUBCASE("a shard") {
    REQUIRE(pd.Do(DecideRegister(pd.state, Directory(1, "a", {{"shard", "1"}}), {})).ok());
    CHECK(CheckOrigin(pd.state, Directory(2, "b"), kListedOrigin).code() == StatusCode::kConflict);
    CHECK(CheckOrigin(pd.state, Directory(2, "b"), kShardOfOne).ok());
  }
  SUBCASE("a listed store is replaced on another machine") {
    const Registration store{.cluster = DecidedPd::kCluster, .life = DecidedPd::Life(2, 2), .address = "b"};
    CHECK(CheckOrigin(pd.state, store, kListedOrigin).ok());
  }
}

}  // namespace
}  // namespace orrery
