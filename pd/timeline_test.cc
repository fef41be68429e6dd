#include "pd/timeline.h"

#include <doctest/doctest.h>

#include "pd/keyspaces.h"
#include "runtime/base/hex.h"

namespace orrery {
namespace {

/// A placement driver whose decisions are applied at once, through bytes, as the log holds them.
struct TimelineFixture {
  explicit TimelineFixture(uint32_t version = FirstVersionWith(Feature::kHistories)) {
    Do(PdCommand{.decided_on = state.decided_at(), .records = {ClusterVersion{version}, TimestampsBelow{13'000}}});
  }
  void Do(const Result<PdCommand>& decided) {
    const PdCommand command = DecodePdCommand(EncodePdCommand(decided.value())).value();
    REQUIRE(state.Apply(LogIndex(++index), command, [](ByteView, std::optional<ByteView>) {}) == StatusCode::kOk);
  }
  void BeginEra(uint64_t id, uint64_t begins_ms) { Do(DecideEra(state, {.id = id, .begins_ms = begins_ms}, 0)); }
  bool Contains(uint64_t ms, uint64_t era) const {
    return ContainsMoment(state, {.at = MakeTimestamp(ms, 1), .era = era});
  }

  PdState state;
  uint64_t index = 0;
};

TEST_CASE("Timeline: a copy that is put back contains the moments before the copy, and none after") {
  TimelineFixture original;
  original.BeginEra(1, 0);
  TimelineFixture put_back = original;
  original.BeginEra(2, 20'000);
  put_back.BeginEra(3, 15'000);
  CHECK(original.Contains(19'999, 1));
  CHECK(original.Contains(30'000, 2));
  CHECK(put_back.Contains(14'999, 1));
  CHECK_FALSE(put_back.Contains(15'000, 1));
  // An old timestamp that was read in the abandoned era may show the outcome of a transaction that was open.
  CHECK_FALSE(put_back.Contains(14'000, 2));
  CHECK_FALSE(original.Contains(30'000, 3));
  CHECK(ContainsMoment(put_back.state, Moment()));
}

TEST_CASE("Timeline: a moment without an era is refused only if it is older than the cluster") {
  TimelineFixture founded;
  PdState upgraded;
  founded.state.VisitRows(
      [&](ByteView name, std::optional<ByteView> value) { REQUIRE(upgraded.Restore(name, value.value_or("")).ok()); });
  founded.BeginEra(1, 0);
  CHECK(founded.Contains(10'000, 0));
  CHECK_FALSE(founded.Contains(9'999, 0));

  const TimelineFixture not_finalized(1);
  CHECK(not_finalized.Contains(10'000, 0));
  CHECK_FALSE(not_finalized.Contains(9'999, 0));

  founded.state = upgraded;
  founded.BeginEra(1, 0);
  CHECK(founded.Contains(1, 0));
}

TEST_CASE("Timeline: an era is recorded once, only from cluster version 4 on, and the oldest are forgotten") {
  TimelineFixture earlier(FirstVersionWith(Feature::kHistories) - 1);
  CHECK(DecideEra(earlier.state, {.id = 1}, 5).records.empty());
  CHECK(ColdStartMs(earlier.state, 20'000, seconds(1)) == 0);
  TimelineFixture fixture;
  for (uint64_t id = 1; id <= kErasMax + 1; ++id) fixture.BeginEra(id, 20'000 + id);
  CHECK(DecideEra(fixture.state, {.id = kErasMax + 1}, 0).records.empty());
  CHECK_FALSE(fixture.Contains(11'000, 1));
  CHECK(fixture.Contains(11'000, 2));
}

TEST_CASE("Timeline: a start is cold unless somebody has led since the process started") {
  const TimelineFixture fixture;  // The limit was asked for at 10 s.
  CHECK(ColdStartMs(fixture.state, 20'000, seconds(2)) == 20'000);
  CHECK(ColdStartMs(fixture.state, 20'000, seconds(11)) == 0);
}

TEST_CASE("Timeline: keyspaces keep the times of their creation and deletion") {
  TimelineFixture fixture;
  fixture.Do(DecideKeyspace(fixture.state, "shop", 0, Timestamp(10)));
  fixture.Do(DecideKeyspaceDeletion(fixture.state, "shop", 1, Timestamp(20)));
  fixture.Do(DecideKeyspace(fixture.state, "shop", 7, Timestamp(30)));
  const KeyspaceLife first{.id = 1, .name = "shop", .created = Timestamp(10), .deleted = Timestamp(20)};
  const KeyspaceLife second{.id = 7, .name = "shop", .created = Timestamp(30)};
  const KeyspaceLife always{.name = kDefaultKeyspaceName};
  CHECK(KeyspaceLivesSince(fixture.state, Timestamp(19)).lives == std::vector{always, first, second});
  CHECK(KeyspaceLivesSince(fixture.state, Timestamp(20)).lives == std::vector{always, second});
  CHECK(KeyspaceLivesSince(fixture.state, Timestamp(20)).numbers_below == 8);
  CHECK(first.Includes(Timestamp(10)));
  CHECK_FALSE(first.Includes(Timestamp(20)));
}

TEST_CASE("Timeline: from cluster version 5 on, no number is counted, and a deletion is recorded before it ends") {
  CHECK(DecideKeyspaceDeletionBegins(TimelineFixture().state, "shop", 9).code() == StatusCode::kVersionMismatch);
  TimelineFixture fixture(FirstVersionWith(Feature::kOwnedKeyspaces));
  const PdState& state = fixture.state;
  fixture.Do(DecideKeyspace(state, "shop", 9));
  fixture.Do(DecideKeyspace(state, "bank", 4));
  for (const uint32_t used : {0, 4, 9}) CHECK(DecideKeyspace(state, "next", used).code() == StatusCode::kBusy);
  CHECK(DecideKeyspaceDeletionBegins(state, "shop", 4).code() == StatusCode::kNotFound);
  fixture.Do(DecideKeyspaceDeletionBegins(state, "shop", 9));
  CHECK(state.keyspaces().at("#-9") == 9);  // The name is stored.
  CHECK(DecideKeyspaceDeletionBegins(state, "shop", 9).value().records.empty());
  CHECK(LiveKeyspaces(state) == std::map<std::string, uint32_t>{{"bank", 4}, {"shop", 9}});
  CHECK(KeyspacesBeingDeleted(state) == std::map<uint32_t, std::string>{{9, "shop"}});
  CHECK(DecideKeyspace(state, "shop", 5).code() == StatusCode::kAlreadyExists);
  fixture.Do(DecideKeyspaceDeletion(state, "shop", 9));
  CHECK(DecideKeyspace(state, "shop", 9).code() == StatusCode::kBusy);
  fixture.Do(DecideKeyspace(state, "shop", 5));
  CHECK(DecideKeyspaceDeletionBegins(state, "shop", 9).value().records.empty());  // A late copy.
  CHECK(KeyspacesBeingDeleted(state).empty());
}

TEST_CASE("Timeline: its records are frozen") {
  const Timeline timeline{.founded_ms = 1, .revision_floor_ms = 2, .eras = {{.id = 3, .begins_ms = 4}}};
  CHECK(RecordName(timeline) == "h");
  CHECK(Hex(EncodeRecord(timeline)) == "01010201030000000000000004");
  const KeyspaceLife life{.id = 1, .name = "k", .created = Timestamp(2), .deleted = Timestamp(3)};
  CHECK(Hex(RecordName(life)) == "6c0000000000000001");
  CHECK(Hex(EncodeRecord(life)) == "0101000000016b0203");
}

}  // namespace
}  // namespace orrery
