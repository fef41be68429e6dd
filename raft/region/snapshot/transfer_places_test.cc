#include "raft/region/snapshot/transfer_places.h"

#include <doctest/doctest.h>

#include <map>
#include <utility>

namespace orrery {
namespace {

constexpr Duration kPlacesPatience = seconds(10);
constexpr Duration kPlacesTick = milliseconds(100);
constexpr StoreId kHealthyStore(99);

/// Each of the slow stores always wants more transfers, and asks before the healthy store does. Returns how many of
/// its transfers of one tick the healthy store begins in 600 ticks, once each slow store has had a turn.
uint64_t TransfersBeside(uint32_t ordinary, uint64_t slow_stores, Duration slow_time) {
  TransferPlaces places(ordinary, kPlacesPatience);
  std::map<uint64_t, Instant> ends;
  uint64_t names = 0;
  uint64_t begun = 0;
  Instant now;
  const auto try_begin = [&](StoreId store, Duration lasts) {
    if (!places.HasRoomFor(store, now)) return false;
    places.Take(++names, store, now);
    ends[names] = now + lasts;
    REQUIRE(ends.size() <= ordinary + TransferPlaces::kSparePlaces);
    return true;
  };
  for (int tick = -3000; tick < 600; ++tick, now = now + kPlacesTick) {
    std::erase_if(ends, [&](const auto& each) {
      if (each.second <= now) places.Release(each.first, true, now);
      return each.second <= now;
    });
    for (uint64_t store = 1; store <= slow_stores; ++store) {
      while (try_begin(StoreId(store), slow_time)) continue;
    }
    if (tick >= 0 && try_begin(kHealthyStore, kPlacesTick)) ++begun;
  }
  return begun;
}

TEST_CASE("TransferPlaces: stores that time out, or are slow again and again, do not hold up a healthy one") {
  for (const uint32_t ordinary : {1U, 2U, 4U}) {
    for (const Duration slow_time : {kPlacesPatience / 2, kPlacesPatience, 5 * kPlacesPatience}) {
      CAPTURE(ordinary);
      CAPTURE(slow_time.count());
      for (const uint64_t slow_stores : {1U, 2U, 6U}) CHECK(TransfersBeside(ordinary, slow_stores, slow_time) == 600);
    }
  }
}

TEST_CASE("TransferPlaces: there is no spare place beside a quick transfer") {
  const uint32_t ordinary = 1;
  TransferPlaces places(ordinary, kPlacesPatience);
  const Instant begin;
  places.Take(1, StoreId(1), begin);
  CHECK_FALSE(places.HasRoomFor(kHealthyStore, begin + seconds(9)));
  CHECK(places.HasRoomFor(kHealthyStore, begin + seconds(10)));
  CHECK_FALSE(places.HasRoomFor(StoreId(1), begin + seconds(10)));
  places.Release(1, false, begin + seconds(10));
  // A quick refusal does not show that the store has recovered, but a quick success does.
  for (const bool has_succeeded : {false, true}) {
    places.Take(2, StoreId(1), begin + seconds(11));
    CHECK(places.HasRoomFor(kHealthyStore, begin + seconds(11)));
    places.Release(2, has_succeeded, begin + seconds(11));
  }
  places.Take(3, StoreId(1), begin + seconds(12));
  CHECK_FALSE(places.HasRoomFor(kHealthyStore, begin + seconds(13)));
}

}  // namespace
}  // namespace orrery
