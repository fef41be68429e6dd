#include "server/store/links/link_table.h"

#include <doctest/doctest.h>

#include <set>
#include <utility>

namespace orrery {
namespace {

/// Tables that exchange heartbeats as LinkNetwork has them do.
class LinkedStores {
 public:
  explicit LinkedStores(uint64_t count) {
    for (uint64_t id = 1; id <= count; ++id) {
      LinkTable& table = tables_.emplace(id, LinkTable(StoreId(id))).first->second;
      for (uint64_t other = 1; other <= count; ++other) table.Add(StoreId(other));
    }
    Pass(10);
  }

  /// Returns how many routes changed.
  size_t Pass(int periods) {
    size_t changes = 0;
    for (int period = 0; period < periods; ++period) {
      for (auto& [id, table] : tables_) {
        changes += table.Tick(milliseconds(500)).size();
        clusterpb::LinkHeartbeat heartbeat;
        table.Describe(*heartbeat.mutable_links());
        for (const StoreId to : table.Recipients()) Send(id, to.value(), heartbeat);
      }
    }
    return changes;
  }
  uint64_t Hop(uint64_t from, uint64_t to) const { return tables_.at(from).NextHop(StoreId(to)).value(); }
  LinkTable& operator[](uint64_t id) { return tables_.at(id); }

  std::set<std::pair<uint64_t, uint64_t>> blocked;
  std::set<uint64_t> dead;
  std::map<std::pair<uint64_t, uint64_t>, Duration> delays;  ///< Of the echoes that the first gets.

 private:
  bool Arrives(uint64_t from, uint64_t to) const {
    return !blocked.contains({from, to}) && !dead.contains(from) && !dead.contains(to);
  }
  void Send(uint64_t from, uint64_t to, const clusterpb::LinkHeartbeat& heartbeat) {
    if (Arrives(from, to)) tables_.at(to).OnDirectMessage(StoreId(from));
    const uint64_t hop = Hop(from, to);
    if (Arrives(from, to) || (Arrives(from, hop) && Arrives(hop, to)))
      tables_.at(to).OnHeartbeat(StoreId(from), heartbeat);
    const auto delay = delays.find({from, to});
    if (Arrives(from, to) && Arrives(to, from)) {
      tables_.at(from).OnRoundTrip(StoreId(to), delay == delays.end() ? milliseconds(1) : delay->second);
    }
  }

  std::map<uint64_t, LinkTable> tables_;
};

TEST_CASE("LinkTable: both ends bypass a link that is broken in either direction, until it works again") {
  for (const bool both : {false, true}) {
    LinkedStores stores(3);
    stores.blocked = {{1, 2}};
    if (both) stores.blocked.insert({2, 1});
    CHECK(stores.Pass(7) == 2);
    CHECK(stores.Hop(1, 2) == 3);
    CHECK(stores.Hop(2, 1) == 3);
    CHECK(stores.Pass(500) == 0);
    CHECK(stores[2].HeartbeatOf(StoreId(1)) != nullptr);
    stores.blocked.clear();
    CHECK(stores.Pass(3) == 2);
    CHECK(stores.Hop(1, 2) == 2);
  }
}

TEST_CASE("LinkTable: nothing is relayed to a dead store, nor when it returns") {
  LinkedStores stores(5);
  stores.dead = {2};
  CHECK(stores.Pass(200) == 0);
  size_t heartbeats = 0;
  for (int period = 0; period < 100; ++period) {
    stores.Pass(1);
    heartbeats += stores[1].Recipients().size();
  }
  CHECK(heartbeats == 3 * 100 + 5);
  stores.dead.clear();
  stores[2] = LinkTable(StoreId(2));
  for (uint64_t other = 1; other <= 5; ++other) stores[2].Add(StoreId(other));
  CHECK(stores.Pass(30) == 0);
}

TEST_CASE("LinkTable: a relay reaches both ends, and is replaced when it dies") {
  LinkedStores stores(5);
  stores.blocked = {{1, 2}, {3, 2}};
  stores.Pass(10);
  CHECK(stores.Hop(1, 2) == 4);
  stores.dead = {4};
  stores.Pass(6);
  CHECK(stores.Hop(1, 2) == 5);
  CHECK(stores.Hop(2, 1) == 5);
  stores.dead = {4, 5};
  stores.Pass(6);
  CHECK(stores.Hop(1, 2) == 2);
}

TEST_CASE("LinkTable: only messages without heartbeats show an earlier release, and silence forgets nothing") {
  LinkTable table(StoreId(1));
  const StoreId other(2);
  table.Add(other);
  const auto pass = [&](bool with_messages) {
    for (int period = 0; period < 20; ++period) {
      if (with_messages) table.OnDirectMessage(other);
      table.Tick(milliseconds(500));
    }
    return table.RunsEarlierRelease(other);
  };
  CHECK_FALSE(pass(false));
  CHECK(pass(true));
  CHECK(pass(false));
  table.OnHeartbeat(other, {});
  CHECK_FALSE(pass(false));
}

TEST_CASE("LinkTable: the round trip to a majority takes the worse end of each link, and ignores outliers") {
  LinkedStores stores(3);
  stores.delays = {{{1, 3}, milliseconds(70)}};
  stores.Pass(10);
  stores[1].OnRoundTrip(StoreId(2), milliseconds(900));
  stores.Pass(1);
  CHECK(stores[1].QuorumRoundTrip() == milliseconds(1));
  stores.delays[{2, 1}] = milliseconds(40);
  stores.Pass(10);
  CHECK(stores[1].QuorumRoundTrip() == milliseconds(40));
}

TEST_CASE("LinkTable: a link is bypassed only if a detour is much faster") {
  LinkedStores stores(3);
  stores.delays = {{{1, 2}, milliseconds(500)}};
  CHECK(stores.Pass(100) == 0);
  stores.delays = {{{1, 2}, seconds(3)}, {{1, 3}, milliseconds(1300)}};
  stores.Pass(100);
  CHECK(stores.Hop(1, 2) == 2);
  stores.delays = {{{1, 2}, seconds(3)}};
  stores.Pass(30);
  CHECK(stores.Hop(1, 2) == 3);
  stores.dead = {3};
  stores.Pass(6);
  CHECK(stores.Hop(1, 2) == 2);
}

TEST_CASE("LinkTable: a link that keeps failing stays bypassed for longer each time, but not through a dead relay") {
  LinkedStores stores(3);
  const auto flap = [&](int times) {
    size_t changes = 0;
    for (int i = 0; i < times; ++i) {
      stores.blocked = {{1, 2}, {2, 1}};
      changes += stores.Pass(8);
      stores.blocked.clear();
      changes += stores.Pass(60);
    }
    return changes;
  };
  CHECK(flap(6) >= 8);
  CHECK(flap(20) == 0);
  CHECK(stores.Hop(1, 2) == 3);
  stores.dead = {3};
  stores.Pass(3);
  CHECK(stores.Hop(1, 2) == 2);
  stores.dead.clear();
  stores.Pass(600);
  CHECK(flap(1) == 4);
}

}  // namespace
}  // namespace orrery
