#include "runtime/real/net/frame_pool.h"

#include <doctest/doctest.h>

#include <array>
#include <string>

namespace orrery {
namespace {

constexpr size_t kPoolUnit = size_t{1} << 20;

/// Three units for frames and one for reading ahead, shared by connections a to d.
struct PoolUsers {
  PoolUsers() {
    char name = 'a';
    for (FramePool::Share& share : shares) {
      share.on_granted = [this, name] { granted += name; };
      share.on_stalled = [this, name] { stalled += name; };
      ++name;
    }
  }
  bool Request(size_t who, size_t units) { return pool.RequestFrame(shares.at(who), units * kPoolUnit, start); }
  void Release(size_t who) { pool.Release(shares.at(who), start); }

  Instant start = Instant::FromNanos(1'000'000'000);
  FramePool pool{4 * kPoolUnit, seconds(2)};
  std::array<FramePool::Share, 4> shares;
  std::string granted;
  std::string stalled;
};

TEST_CASE("FramePool: frames are granted in order, and one larger than the pool when it is alone") {
  PoolUsers users;
  CHECK(users.Request(0, 2));
  CHECK_FALSE(users.Request(1, 64));
  CHECK_FALSE(users.Request(2, 1));  // It would fit, but must not starve the large one.
  CHECK_FALSE(users.Request(3, 1));
  users.Release(0);
  CHECK(users.granted == "b");
  users.Release(2);  // Its connection has ended.
  users.Release(1);
  CHECK(users.granted == "bd");
  users.Release(3);
  CHECK(users.pool.used_bytes() == 0);
}

TEST_CASE("FramePool: reading ahead is bounded and keeps no frame waiting") {
  PoolUsers users;
  CHECK(users.pool.TrySetReadAhead(users.shares[0], kPoolUnit));
  CHECK_FALSE(users.pool.TrySetReadAhead(users.shares[1], 1));
  CHECK(users.Request(1, 3));
  users.Release(0);
  users.Release(1);
  CHECK(users.pool.used_bytes() == 0);
}

TEST_CASE("FramePool: a slow sender is evicted only while somebody waits, and progress earns time") {
  PoolUsers users;
  CHECK(users.Request(0, 1));
  CHECK(users.Request(1, 2));
  users.shares[1].received_bytes = kPoolUnit;
  users.pool.EvictStalled(users.start + seconds(100));
  CHECK_FALSE(users.Request(2, 3));
  users.pool.EvictStalled(users.start + seconds(1));
  CHECK(users.stalled.empty());
  users.pool.EvictStalled(users.start + seconds(5));
  CHECK(users.stalled == "a");
  users.Release(0);
  users.pool.EvictStalled(users.start + seconds(6));
  CHECK(users.stalled == "ab");
  users.Release(1);
  CHECK(users.granted == "c");
  users.Release(2);
}

}  // namespace
}  // namespace orrery
