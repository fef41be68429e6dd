#pragma once

#include <string>
#include <vector>

#include "pd/cluster_view.h"
#include "runtime/base/assert.h"

namespace orrery::testing {

/// Builds cluster views for tests, a line for each store and region.
class ViewBuilder {
 public:
  explicit ViewBuilder(uint32_t replicas = 3, PdConfig config = {}) {
    Apply({.decided_on = state.decided_at(),
           .records = {ClusterFacts{.cluster = ClusterId(7), .replicas = replicas}, std::move(config)}});
    view.Advance(now);
  }

  /// A store of 100 GiB, heard just now.
  ViewBuilder& Store(uint64_t id, const std::string& host = "", StoreState store_state = StoreState::kUp,
                     uint64_t incarnation = 1) {
    StoreRecord record{.life = Life(id, incarnation), .state = store_state, .address = "store " + std::to_string(id)};
    if (!host.empty()) record.labels["host"] = host;
    Apply({.decided_on = state.decided_at(), .records = {record}});
    return Hear(id);
  }
  ViewBuilder& Label(uint64_t id, const std::string& name, const std::string& value) {
    StoreRecord record = state.stores().at(StoreId(id));
    record.labels[name] = value;
    Apply({.decided_on = state.decided_at(), .records = {record}});
    return *this;
  }
  ViewBuilder& Hear(uint64_t id) {
    const StoreLife life = state.stores().at(StoreId(id)).life;
    const Status heard =
        view.HearStore({.life = life, .capacity_bytes = uint64_t{100} << 30, .free_bytes = uint64_t{90} << 30});
    ORRERY_ASSERT_THAT(heard.ok() || state.stores().at(StoreId(id)).state == StoreState::kTombstone, heard.ToString());
    return *this;
  }
  /// Time passes, and only `heard` speak.
  ViewBuilder& Silence(seconds span, const std::vector<uint64_t>& heard) {
    for (seconds passed(0); passed < span; passed += seconds(1)) {
      view.Advance(now += seconds(1));
      for (const uint64_t id : heard) Hear(id);
    }
    return *this;
  }

  /// A region behind the last one, with voters on `stores`, of which the first leads.
  RegionReport& Region(uint64_t id, const std::vector<uint64_t>& stores, uint64_t mebibytes = 64) {
    report = RegionReport{.region = {.id = RegionId(id), .epoch = {.version = 1, .conf_version = 1}},
                          .leader = PeerId(1),
                          .term = Term(1),
                          .size_bytes = mebibytes << 20};
    Encoder(report.region.begin).BigEndian64(id);
    Encoder(report.region.end).BigEndian64(id + 1);
    for (const uint64_t store : stores) {
      report.region.members.push_back({.peer = PeerId(report.region.members.size() + 1), .life = Life(store)});
    }
    Say();
    return report;
  }
  /// Reports `report` once more, as it was changed since.
  void Say() {
    ++report.applied;
    ++report.region.epoch.conf_version;
    const Status heard = view.HearRegion(report);
    ORRERY_ASSERT_THAT(heard.ok(), heard.ToString());
  }

  static StoreLife Life(uint64_t id, uint64_t incarnation = 1) { return {StoreId(id), Incarnation(incarnation)}; }

  PdState state;
  ClusterView view;
  RegionReport report;
  Instant now = Instant::FromNanos(0);

 private:
  void Apply(const PdCommand& command) {
    state.Apply(++index_, command, [](ByteView, std::optional<ByteView>) {});
    view.Learn(state);
  }

  LogIndex index_;
};

}  // namespace orrery::testing
