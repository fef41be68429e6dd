#include "workloads/txn/version_ledger.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

/// x is 1 from 20 on and deleted at 40; 2 was aborted; 3 goes to x and y with an unknown outcome, after 50.
VersionLedger SomeVersions() {
  VersionLedger ledger;
  ledger.Committed(ledger.Begin(Timestamp(10), {{"x", 1}}), Timestamp(20));
  ledger.Aborted(ledger.Begin(Timestamp(21), {{"x", 2}}));
  ledger.Committed(ledger.Begin(Timestamp(30), {{"x", std::nullopt}}), Timestamp(40));
  ledger.Begin(Timestamp(50), {{"x", 3}, {"y", 3}});
  return ledger;
}

std::string AfterReads(const std::vector<VersionLedger::Read>& reads) {
  VersionLedger ledger = SomeVersions();
  for (const VersionLedger::Read& read : reads) ledger.Add(read);
  return ledger.Judge().law;
}

TEST_CASE("Version ledger: a read returns the newest commit up to its timestamp") {
  CHECK(AfterReads({{"x", Timestamp(19), std::nullopt}, {"x", Timestamp(20), 1}, {"x", Timestamp(40), std::nullopt}})
            .empty());
  CHECK(AfterReads({{"x", Timestamp(19), 1}}) == "wrong-version");
  CHECK(AfterReads({{"x", Timestamp(20), std::nullopt}}) == "wrong-version");
  CHECK(AfterReads({{"x", Timestamp(25), 2}}) == "wrong-version");
  CHECK(AfterReads({{"x", Timestamp(40), 1}}) == "wrong-version");
  CHECK(AfterReads({{"x", Timestamp(50), 3}}) == "wrong-version");
}

TEST_CASE("Version ledger: a transaction of unknown outcome commits at one timestamp") {
  CHECK(AfterReads({{"x", Timestamp(60), std::nullopt}, {"y", Timestamp(61), 3}}).empty());
  CHECK(AfterReads({{"x", Timestamp(61), std::nullopt}, {"y", Timestamp(61), 3}}) == "torn-transaction");
}

TEST_CASE("Version ledger: a weaker read may miss only commits after its oldest version") {
  CHECK(AfterReads({{"x", Timestamp(45), 1, Timestamp(20)}}).empty());
  CHECK(AfterReads({{"x", Timestamp(45), 1, Timestamp(40)}}) == "wrong-version");
}

TEST_CASE("Version ledger: two writers of a key must not overlap") {
  VersionLedger ledger = SomeVersions();
  ledger.Committed(ledger.Begin(Timestamp(39), {{"x", 4}}), Timestamp(45));
  CHECK(ledger.Judge().law == "lost-update");
}

TEST_CASE("Version ledger: a transaction of unknown outcome that was seen counts as committed") {
  VersionLedger ledger = SomeVersions();
  SUBCASE("another must not overlap it") {
    ledger.Committed(ledger.Begin(Timestamp(49), {{"x", 4}}), Timestamp(70));
    CHECK(ledger.Judge().law.empty());
    ledger.Add({"y", Timestamp(60), 3});
    CHECK(ledger.Judge().law == "lost-update");
  }
  SUBCASE("it does not come back after another has overwritten it") {
    ledger.Add({"x", Timestamp(60), 3});
    ledger.Begin(Timestamp(61), {{"x", 4}});
    ledger.Add({"x", Timestamp(65), 3});
    ledger.Add({"x", Timestamp(70), 4});
    CHECK(ledger.Judge().law.empty());
    ledger.Add({"x", Timestamp(80), 3});
    CHECK(ledger.Judge().law == "torn-transaction");
  }
}

TEST_CASE("Version ledger: a pessimistic transaction follows the commits before its lock, and no later one") {
  VersionLedger ledger = SomeVersions();
  ledger.Committed(ledger.Begin(Timestamp(5), {{"x", 4}}, /*pessimistic=*/true), Timestamp(45));
  ledger.Begin(Timestamp(6), {{"x", 5}}, /*pessimistic=*/true);
  ledger.Add({"x", Timestamp(47), 5});
  ledger.Committed(ledger.Begin(Timestamp(7), {{"x", 6}}, /*pessimistic=*/true), Timestamp(48));
  CHECK(ledger.Judge().law.empty());
  ledger.Add({"x", Timestamp(49), 5});
  CHECK(ledger.Judge().law == "wrong-version");
}

TEST_CASE("Version ledger: a fresh timestamp shows every acknowledged commit") {
  VersionLedger ledger = SomeVersions();
  ledger.AddFreshTimestamp(ledger.newest_commit(), Timestamp(40));
  CHECK(ledger.Judge().law.empty());
  ledger.AddFreshTimestamp(ledger.newest_commit(), Timestamp(39));
  CHECK(ledger.Judge().law == "wrong-version");
}

}  // namespace
}  // namespace orrery
