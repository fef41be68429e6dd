#include "raft/region/store/store_contacts.h"

#include <doctest/doctest.h>

using namespace orrery;

namespace {
constexpr StoreLife kA{StoreId(1), Incarnation(10)};
constexpr StoreLife kB{StoreId(2), Incarnation(20)};
}  // namespace

TEST_CASE("StoreContacts: everybody is asked once per interval") {
  StoreContacts contacts(3, 10);
  contacts.Watch(kA, 0);
  int asked = 0;
  for (int tick = 0; tick < 9; ++tick) asked += contacts.Tick().ask ? 1 : 0;
  CHECK(asked == 3);
}

TEST_CASE("StoreContacts: who says nothing for too long is silent, once") {
  StoreContacts contacts(1, 4);
  contacts.Watch(kA, 0);
  contacts.Watch(kB, 0);
  for (int tick = 0; tick < 4; ++tick) {
    CHECK(contacts.Tick().silent.empty());
    CHECK_FALSE(contacts.Heard(kB));
  }
  CHECK(contacts.Tick().silent == std::vector<StoreLife>{kA});
  CHECK_FALSE(contacts.IsWell(kA));
  CHECK(contacts.IsWell(kB));
  CHECK(contacts.Tick().silent.empty());
}

TEST_CASE("StoreContacts: a silent store is still asked, and its return is noticed once") {
  StoreContacts contacts(1, 4);
  CHECK_FALSE(contacts.IsSilent(kA));  // Nothing is known of it.
  for (int tick = 0; tick < 5; ++tick) {
    contacts.Expect(kA);  // It does not count as a sign of life.
    contacts.Tick();
  }
  CHECK(contacts.IsSilent(kA));
  CHECK(contacts.Watched() == std::vector<StoreLife>{kA});
  CHECK(contacts.Heard(kA));
  CHECK_FALSE(contacts.Heard(kA));
  CHECK(contacts.IsWell(kA));
}

TEST_CASE("StoreContacts: a long silence comes up for review until the store is forgotten") {
  StoreContacts contacts(1, 4);
  contacts.Watch(kA, 0);
  size_t reviews = 0;
  for (uint64_t tick = 0; tick < 4 + 2 * StoreContacts::kReviewTicks; ++tick) {
    reviews += contacts.Tick().long_silent.size();
  }
  CHECK(reviews == 2);
  contacts.Forget(kA);
  CHECK(contacts.empty());
}

TEST_CASE("StoreContacts: another process of a store is noticed once") {
  StoreContacts contacts(1, 4);
  CHECK_FALSE(contacts.HeardBoot(kA, 5));  // Nobody counts on it.
  contacts.Watch(kA, 0);
  CHECK_FALSE(contacts.HeardBoot(kA, 5));
  CHECK_FALSE(contacts.HeardBoot(kA, 5));
  CHECK(contacts.HeardBoot(kA, 6));
  CHECK_FALSE(contacts.HeardBoot(kA, 6));
}

TEST_CASE("StoreContacts: a life that ended with its disk is another store") {
  StoreContacts contacts(1, 4);
  contacts.Watch(kA, 5);
  const StoreLife reborn{kA.store, Incarnation(11)};
  CHECK_FALSE(contacts.Heard(reborn));
  CHECK_FALSE(contacts.IsWell(reborn));
  for (int tick = 0; tick < 4; ++tick) CHECK(contacts.Tick().silent.empty());
  CHECK(contacts.Tick().silent == std::vector<StoreLife>{kA});
}
