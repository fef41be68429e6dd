#include "pd/settings_agreement.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "pd/settings.h"
#include "pd/testing/decided_pd.h"

namespace orrery {
namespace {

SettingMap Stated(const std::string& name, const std::string& text) {
  return {{name, {text, true}}};
}
SettingMap Unstated(const std::string& name, const std::string& text) {
  return {{name, {text, false}}};
}

/// A cluster that is finalized while its stores, one for each element, have these settings.
struct Agreeing : DecidedPd {
  explicit Agreeing(const std::vector<SettingMap>& stores) : DecidedPd(stores.size()) {
    std::vector<ProcessRecord> processes;
    processes.reserve(stores.size());
    for (const SettingMap& each : stores) processes.push_back({.life = Life(processes.size() + 1), .settings = each});
    std::vector<PdRecord> records = FirstAgreement(state, {}, processes);
    records.emplace_back(ClusterVersion{kClusterVersion});
    Record(records);
  }
  explicit Agreeing(const SettingMap& all) : Agreeing(std::vector<SettingMap>(3, all)) {}

  StatusCode Start(StoreLife life, const SettingMap& settings) {
    const AdmissionDecision decision = DecideAdmission(state, {}, {.life = life, .settings = settings}, serving);
    if (IsAdmittedAlready(state, {.life = life, .settings = settings})) CHECK(decision.verdict.ok());
    REQUIRE(Do(decision.command).ok());
    REQUIRE(Do(DecideAgreement(state, {})).ok());
    CHECK(DecideAgreement(state, {}).records.empty());
    return decision.verdict.code();
  }
  StatusCode Restart(uint64_t store, const SettingMap& settings) { return Start(Life(store), settings); }
  StatusCode Set(const std::string& name, const std::string& text) {
    return Do(DecideSettings(state, {{name, text}})).code();
  }
  std::string Value(const std::string& name) const {
    const SettingMap values = ClusterSettingsOf(state);
    return values.contains(name) ? values.at(name).text : "undecided";
  }
  void Remove(uint64_t store) {
    StoreRecord record = state.stores().at(StoreId(store));
    record.state = StoreState::kTombstone;
    Record({record});
    REQUIRE(Do(DecideAgreement(state, {})).ok());
  }

  std::set<StoreId> serving = {StoreId(1), StoreId(2), StoreId(3)};
};

constexpr char kKept[] = "versions_kept_ms";
constexpr char kAuth[] = "auth.required";

TEST_CASE("Settings: finalizing records what all stores agree on, and ctl config set decides the rest") {
  CHECK(Agreeing(Stated(kKept, "5000")).Value(kKept) == "5000");
  Agreeing pd({Stated(kKept, "5000"), Stated(kKept, "5000"), Unstated(kKept, "600000")});
  CHECK(pd.Value(kKept) == "undecided");
  CHECK(pd.Set(kKept, "999") == StatusCode::kInvalidArgument);
  CHECK(pd.Set(kKept, "7000") == StatusCode::kOk);
  for (uint64_t store = 1; store <= 3; ++store) CHECK(pd.Restart(store, Stated(kKept, "5000")) == StatusCode::kOk);
  CHECK(pd.Value(kKept) == "7000");
  CHECK(DecideSettings(DecidedPd(3).state, {{kKept, "7000"}}).code() == StatusCode::kConflict);
}

TEST_CASE("Settings: a change that every store makes alike becomes the cluster's, with the last store") {
  for (const SettingMap& changed : {Stated(kKept, "9000"), Unstated(kKept, "9000")}) {
    Agreeing pd(Stated(kKept, "5000"));
    for (uint64_t store = 1; store <= 3; ++store) {
      CHECK(pd.Value(kKept) == "5000");
      CHECK(pd.Restart(store, changed) == StatusCode::kOk);
    }
    CHECK(pd.Value(kKept) == "9000");
  }
}

TEST_CASE("Settings: a default does not displace a value whose stores were removed") {
  Agreeing pd(Stated(kKept, "86400000"));
  REQUIRE(
      pd.Do(DecideRegister(pd.state, {.cluster = DecidedPd::kCluster, .life = DecidedPd::Life(4), .address = "4"}, {}))
          .ok());
  CHECK(pd.Restart(4, Stated(kKept, "5000")) == StatusCode::kOk);
  CHECK(pd.Restart(4, Unstated(kKept, "600000")) == StatusCode::kOk);
  for (uint64_t store = 1; store <= 3; ++store) pd.Remove(store);
  CHECK(pd.Restart(4, Unstated(kKept, "600000")) == StatusCode::kOk);
  CHECK(pd.Value(kKept) == "86400000");
}

TEST_CASE("Settings: the replica count follows the stores, unless an operator may have set it before the upgrade") {
  Agreeing pd(Stated("replicas", "3"));
  for (uint64_t store = 1; store <= 3; ++store) pd.Restart(store, Stated("replicas", "2"));
  CHECK(pd.state.cluster().replicas == 2);
  for (uint64_t store = 1; store <= 3; ++store) pd.Restart(store, Stated("replicas", "5"));
  CHECK(pd.state.cluster().replicas == 2);  // There are too few stores.
  Agreeing upgraded(Stated("replicas", "1"));
  upgraded.Restart(1, Stated("replicas", "1"));
  CHECK(upgraded.state.cluster().replicas == 3);
}

TEST_CASE("Settings: a value of PD that no store states counts as set, unless it is the default") {
  DecidedPd pd(3);
  REQUIRE(pd.Do(DecidePdValues(pd.state, {{"replicas", "2"}})).ok());
  pd.Record(FirstAgreement(pd.state, {}, {{.life = DecidedPd::Life(1)}}));
  CHECK(pd.state.settings() == SettingMap{{"replicas", {.is_explicit = true}}});
}

TEST_CASE("Requirements: a new directory that lacks one is refused, whatever it states, and changes nothing") {
  Agreeing pd(Stated(kAuth, "true"));
  const LogIndex before = pd.state.decided_at();
  for (const StoreLife life : {StoreLife(), DecidedPd::Life(4), DecidedPd::Life(2, 2)}) {
    CHECK(pd.Start(life, Unstated(kAuth, "false")) == StatusCode::kWrongTarget);
    CHECK(pd.Start(life, Stated(kAuth, "false")) == StatusCode::kWrongTarget);
  }
  CHECK(pd.state.decided_at() == before);
  CHECK(CheckAdmitted(pd.state, DecidedPd::Life(4)).code() == StatusCode::kUnavailable);
  CHECK(pd.Restart(4, Stated(kAuth, "true")) == StatusCode::kOk);
  CHECK(CheckAdmitted(pd.state, DecidedPd::Life(4)).ok());
}

TEST_CASE("Requirements: a store that forgets one is refused, and one that states the opposite begins a conversion") {
  Agreeing pd(Stated(kAuth, "true"));
  CHECK(pd.Restart(1, Unstated(kAuth, "false")) == StatusCode::kWrongTarget);
  CHECK(pd.Value(kAuth) == "true");
  CHECK(pd.Restart(1, Stated(kAuth, "false")) == StatusCode::kOk);
  CHECK(pd.Value(kAuth) == "undecided");
  CHECK(pd.Set(kAuth, "true") == StatusCode::kConflict);
  CHECK(pd.Restart(1, Stated(kAuth, "true")) == StatusCode::kOk);
  CHECK(pd.Value(kAuth) == "true");
  CHECK(pd.Set(kAuth, "true") == StatusCode::kOk);
  CHECK(pd.Restart(1, Stated(kAuth, "false")) == StatusCode::kWrongTarget);
  CHECK(pd.Set(kAuth, "false") == StatusCode::kOk);
  CHECK(pd.Restart(4, Unstated(kAuth, "false")) == StatusCode::kOk);
}

TEST_CASE("Requirements: stores that all start without one wait for each other") {
  Agreeing pd(Stated(kAuth, "true"));
  pd.serving.clear();
  CHECK(pd.Restart(1, Unstated(kAuth, "false")) == StatusCode::kUnavailable);
  CHECK(pd.Restart(2, Unstated(kAuth, "false")) == StatusCode::kUnavailable);
  CHECK(pd.Value(kAuth) == "true");
  const Status waits =
      DecideAdmission(pd.state, {}, {.life = DecidedPd::Life(1), .settings = Unstated(kAuth, "false")}, {}).verdict;
  CHECK(waits.message().ends_with("start without it too: 3"));
  SUBCASE("the last one has made the same change") {
    CHECK(pd.Restart(3, Unstated(kAuth, "false")) == StatusCode::kOk);
    CHECK(pd.Restart(1, Unstated(kAuth, "false")) == StatusCode::kOk);
  }
  SUBCASE("the last one has not") {
    pd.serving = {StoreId(3)};
    CHECK(pd.Restart(1, Unstated(kAuth, "false")) == StatusCode::kWrongTarget);
  }
}

TEST_CASE("Requirements: TLS can be turned off in the manual's steps") {
  const auto with = [](const char* mode, bool is_stated, const char* tls) {
    return SettingMap{{"cluster_tls.mode", {mode, is_stated}}, {"tls", {tls}}};
  };
  Agreeing pd(with("require", false, "true"));
  CHECK(pd.Restart(1, with("off", false, "false")) == StatusCode::kWrongTarget);
  for (const SettingMap& step :
       {with("dial", true, "true"), with("accept", true, "true"), with("off", false, "false")}) {
    for (uint64_t store = 1; store <= 3; ++store) CHECK(pd.Restart(store, step) == StatusCode::kOk);
  }
  CHECK(pd.Value("tls") == "false");
}

TEST_CASE("Requirements: one begins when the last store without it is replaced or removed") {
  const SettingMap plain = Unstated("encryption", "false");
  const SettingMap encrypted = Unstated("encryption", "true");
  Agreeing pd({encrypted, encrypted, plain});
  CHECK(pd.Start(DecidedPd::Life(3, 2), encrypted) == StatusCode::kOk);
  CHECK(pd.Value("encryption") == "undecided");  // The old directory is still the registered one.
  SUBCASE("replaced") {
    const Registration store{.cluster = DecidedPd::kCluster, .life = DecidedPd::Life(3, 2), .address = "3"};
    REQUIRE(pd.Do(DecideRegister(pd.state, store, {})).ok());
    pd.Start(store.life, encrypted);
  }
  SUBCASE("removed") {
    pd.Remove(3);
  }
  CHECK(pd.Value("encryption") == "true");
  CHECK(pd.Restart(4, plain) == StatusCode::kWrongTarget);
}

TEST_CASE("Requirements: a new store needs the cluster's lease timing, and the members may change it") {
  Agreeing pd(Unstated("raft.tick_ms", "100"));
  CHECK(pd.Restart(4, Unstated("raft.tick_ms", "50")) == StatusCode::kWrongTarget);
  CHECK(pd.Set("raft.tick_ms", "50") == StatusCode::kInvalidArgument);
  for (uint64_t store = 1; store <= 3; ++store)
    CHECK(pd.Restart(store, Unstated("raft.tick_ms", "50")) == StatusCode::kOk);
  CHECK(pd.Value("raft.tick_ms") == "50");
}

}  // namespace
}  // namespace orrery
