#include "client/router.h"

#include <doctest/doctest.h>

#include "client/session.h"
#include "runtime/address_book.h"

namespace orrery {
namespace {

std::optional<ErrorDetail> Hint(uint64_t store) {
  return ErrorDetail{.leader_store = StoreId(store), .leader_address = "host:" + std::to_string(store)};
}

TEST_CASE("Router: without a leader the known stores are asked in turn") {
  AddressBook addresses;
  Router router({StoreId(1), StoreId(2)}, addresses);
  CHECK(router.Target() == StoreId(1));
  router.Reject(StoreId(1), std::nullopt);
  CHECK(router.Target() == StoreId(2));
  router.Reject(StoreId(2), std::nullopt);
  CHECK(router.Target() == StoreId(1));
}

TEST_CASE("Router: many callers that fail at one store move on by one store") {
  AddressBook addresses;
  Router router({StoreId(1), StoreId(2), StoreId(3)}, addresses);
  for (int caller = 0; caller < 3; ++caller) router.Reject(StoreId(1), std::nullopt);
  CHECK(router.Target() == StoreId(2));
  CHECK_FALSE(router.AskedAll());
}

TEST_CASE("Router: a leader that stops answering is not the next to be asked") {
  for (uint64_t leader = 1; leader <= 3; ++leader) {
    AddressBook addresses;
    Router router({StoreId(1), StoreId(2), StoreId(3)}, addresses);
    router.Confirm(StoreId(leader));
    router.Reject(StoreId(leader), std::nullopt);
    CHECK(router.Target() != StoreId(leader));
  }
}

TEST_CASE("Router: a hint is followed, its address learnt") {
  AddressBook addresses;
  Router router({StoreId(1)}, addresses);
  router.Reject(StoreId(1), Hint(9));
  CHECK(router.Target() == StoreId(9));
  CHECK(addresses.Find(NodeIdOf(StoreId(9))) == "host:9");
}

TEST_CASE("Router: two stores that point at each other do not make a circle") {
  AddressBook addresses;
  Router router({StoreId(1), StoreId(2), StoreId(3)}, addresses);
  router.Reject(StoreId(1), Hint(2));
  REQUIRE(router.Target() == StoreId(2));
  router.Reject(StoreId(2), Hint(1));
  // The second hint in a row is not believed; the round goes on.
  CHECK(router.Target() == StoreId(2));
  router.Reject(StoreId(2), std::nullopt);
  CHECK(router.Target() == StoreId(3));
}

TEST_CASE("Router: a store that is busy for long is not the only one that is asked") {
  AddressBook addresses;
  Router router({StoreId(1), StoreId(2)}, addresses);
  router.Confirm(StoreId(1));
  int asked = 0;
  for (; router.Target() == StoreId(1) && asked < 100; ++asked) router.Delay(StoreId(1));
  CHECK(router.Target() == StoreId(2));
  CHECK(asked > 1);
  router.Reject(StoreId(2), Hint(1));  // It leads, after all.
  CHECK(router.Target() == StoreId(1));
}

TEST_CASE("Router: a late rejection by somebody else does not unseat the leader") {
  AddressBook addresses;
  Router router({StoreId(1), StoreId(2)}, addresses);
  router.Confirm(StoreId(2));
  router.Reject(StoreId(1), Hint(1));
  CHECK(router.Target() == StoreId(2));
}

TEST_CASE("Router: only a whole round of misses leads to the other stores of the address book") {
  AddressBook addresses;
  for (const uint64_t node : {1, 2, 7, 8}) addresses.Set(NodeId(node), "store");
  addresses.Set(NodeId(kClientNodeBit + 1), "client");
  Router router({StoreId(1), StoreId(2)}, addresses);
  const auto miss = [&](int times) {
    std::string asked;
    while (times-- > 0) {
      asked += ToString(router.Target());
      router.Miss(router.Target());
    }
    return asked;
  };
  SUBCASE("all stores take turns") {
    CHECK(miss(8) == "12781278");
  }
  SUBCASE("any answer starts the round again") {
    miss(1);
    SUBCASE("a hit") {
      router.Hit(StoreId(2));
    }
    SUBCASE("a leader") {
      router.Confirm(StoreId(2));
    }
    SUBCASE("a refusal") {
      router.Reject(StoreId(2), std::nullopt);
    }
    CHECK(miss(3).back() == '7');
  }
  SUBCASE("a late miss does not count") {
    router.Miss(StoreId(2));
    CHECK(miss(3) == "127");
  }
  SUBCASE("a store that only refuses does not hide the next one") {
    miss(2);
    router.Reject(StoreId(7), std::nullopt);
    CHECK(miss(3).back() == '8');
  }
  SUBCASE("a store that helps is kept") {
    miss(3);
    router.Hit(StoreId(8));
    CHECK(router.Target() == StoreId(8));
    CHECK(router.stores() == std::vector{StoreId(1), StoreId(2), StoreId(8)});
  }
}

TEST_CASE("Session: the lowest unanswered number follows the slowest write") {
  Session session({}, Instant());
  CHECK(session.lowest_unanswered() == 1);
  const uint64_t first = session.Begin();
  const uint64_t second = session.Begin();
  session.Finish(second);
  CHECK(session.lowest_unanswered() == first);
  session.Finish(first);
  CHECK(session.lowest_unanswered() == second + 1);
}

TEST_CASE("Session: as many numbers as the window has room for await answers, counted from the slowest") {
  Session session({}, Instant(), 2);
  const uint64_t first = session.Begin();
  CHECK(session.HasRoom());
  const uint64_t second = session.Begin();
  CHECK_FALSE(session.HasRoom());
  session.Finish(second);
  CHECK_FALSE(session.HasRoom());
  session.Finish(first);
  CHECK(session.HasRoom());
}

}  // namespace
}  // namespace orrery
