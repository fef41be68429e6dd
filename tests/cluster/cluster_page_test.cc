// The data of the cluster page, in the simulated world. The page itself: tests/operations/cluster_page_test.py.

#include "server/page/cluster_page.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "api/keys/keys.h"
#include "tests/cluster/cluster_fixture.h"

namespace orrery {
namespace {

using Json = nlohmann::json;

Json Body(Cluster& cluster, uint64_t store, const std::string& path) {
  const std::string page = cluster.Page(StoreId(store), path);
  REQUIRE_MESSAGE(page.starts_with("HTTP/1.1 200"), page);
  return Json::parse(page.substr(page.find("\r\n\r\n")));
}

/// One that has begun after this call.
Json NewSurvey(Cluster& cluster, uint64_t store) {
  cluster.world().RunFor(ClusterPage::kFreshFor);
  return Body(cluster, store, "/ui/cluster")["survey"];
}

std::string Unreachable(const Json& survey) {
  std::string ids;
  for (const Json& store : survey["stores"]) {
    if (!store["error"].get<std::string>().empty()) ids += store["id"].get<std::string>();
  }
  return ids;
}

void Found(Cluster& cluster) {
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("first", "1").ok());
  cluster.world().RunFor(seconds(5));
}

void SplitAt(Cluster& cluster, const Bytes& key, uint64_t id) {
  REQUIRE(cluster.Run([&](KvClient&, AdminClient& admin) {
    const Deadline deadline = Deadline::After(cluster.Now(), seconds(30));
    REQUIRE(admin.Split(RowKey(KeyMode::kRaw, Keyspace(), key), RegionId(id), deadline).ok());
  }));
  cluster.world().RunFor(seconds(3));
}

TEST_CASE("Cluster page: every store shows all stores, regions, hot keys and slow requests") {
  Cluster cluster({.stores = 4, .placement = true, .status_pages = true, .tune = [](StoreOptions& options) {
                     options.slow_request = microseconds(1);
                   }});
  Found(cluster);
  const Bytes hostile("m\"\xff\0<", 5);
  SplitAt(cluster, hostile, 900);
  for (int i = 0; i < 200; ++i) REQUIRE(cluster.Put(hostile, "v").ok());
  for (const uint64_t store : {1, 4}) {
    const Json survey = NewSurvey(cluster, store);
    CHECK(survey["pd"]["error"] == "");
    CHECK(survey["stores"].size() == 4);
    CHECK(Unreachable(survey).empty());
    CHECK(survey["hot_keys"][0]["key"]["key"] == "m\"\\xff\\x00<");
    CHECK(survey["hot_keys"][0]["region"] == "2");
    CHECK(survey["region_loads"]["2"]["writes"] > 0);
    CHECK(survey["slow_requests"][0]["request"] == "raw write in region 2");
    const Json regions = Body(cluster, store, "/ui/regions");
    REQUIRE(regions.size() == 3);
    CHECK(regions[0]["id"] == "900");
    CHECK(regions[1]["start"] == survey["hot_keys"][0]["key"]);
    CHECK(regions[2]["start"] == Json{{"kind", "txn"}, {"key", ""}});
    CHECK(regions[2].at("end").is_null());
  }
  CHECK(Body(cluster, 1, "/ui/locate?key=6d22ff00")["region"] == "900");
  CHECK(Body(cluster, 1, "/ui/locate?key=6d22ff003c")["region"] == "2");
  CHECK(Body(cluster, 1, "/ui/locate?kind=redis&number=3&key=")["region"] == "3");
  for (const std::string query :
       {"", "key=6", "key=zz", "key=-1", "key=&kind=x", "key=&number=", "key=&number=16777216",
        "key=&kind=redis&number=256", "key=&number=99999999999", "&&=&key"}) {
    CHECK_MESSAGE(cluster.Page(StoreId(1), "/ui/locate?" + query).starts_with("HTTP/1.1 400"), query);
  }
}

TEST_CASE("Cluster page: it says who cannot be reached, keeps the last regions, and recovers") {
  Cluster cluster({.placement = true, .status_pages = true});
  Found(cluster);
  const Json before = NewSurvey(cluster, 1);
  cluster.Crash(StoreId(2));
  cluster.Crash(StoreId(3));
  cluster.world().RunFor(seconds(20));
  const Json during = NewSurvey(cluster, 1);
  CHECK(during["pd"]["error"] != "");
  CHECK(Unreachable(during) == "23");
  CHECK(during["regions_version"] == before["regions_version"]);
  CHECK(during["regions_age_ms"] > 20'000);

  cluster.Crash(StoreId(1));
  cluster.Boot(StoreId(1));
  const Json restarted = NewSurvey(cluster, 1);
  CHECK(restarted["pd"]["error"] != "");
  CHECK(restarted["regions_age_ms"].is_null());
  CHECK(Unreachable(restarted) == "23");
  CHECK(cluster.Page(StoreId(1), "/ui/locate?key=61").starts_with("HTTP/1.1 404"));

  cluster.Boot(StoreId(2));
  cluster.world().RunFor(seconds(20));
  const Json after = NewSurvey(cluster, 1);
  CHECK(after["pd"]["error"] == "");
  CHECK(Unreachable(after) == "3");
  CHECK(after["stores"][2]["state"] == "silent");
}

TEST_CASE("Cluster page: requests share a survey, and nothing runs without them") {
  Cluster cluster({.placement = true, .status_pages = true});
  Found(cluster);
  CHECK(cluster.ProbeCount("server.page.survey") == 0);
  const Instant began = cluster.Now();
  for (int i = 0; i < 100; ++i) {
    Body(cluster, 1, i % 2 == 0 ? "/ui/cluster" : "/ui/regions");
    cluster.world().RunFor(milliseconds(100));
  }
  const uint64_t surveys = cluster.ProbeCount("server.page.survey");
  CHECK(surveys > 1);
  CHECK(surveys <= 1 + static_cast<uint64_t>((cluster.Now() - began) / ClusterPage::kFreshFor));
  cluster.world().RunFor(seconds(30));
  CHECK(cluster.ProbeCount("server.page.survey") == surveys);
}

TEST_CASE("Cluster page: a store of release 00001bd counts as reachable") {
  Cluster cluster({.placement = true, .status_pages = true, .configure = [](StoreConfig& config) {
                     if (config.store == StoreId(2)) config.version_max = kFirstClusterVersion;
                   }});
  Found(cluster);
  const Json survey = NewSurvey(cluster, 1);
  CHECK(Unreachable(survey).empty());
  CHECK(survey["stores"][0].contains("uptime_ms"));
  CHECK_FALSE(survey["stores"][1].contains("uptime_ms"));
}

TEST_CASE("Cluster page: without a placement driver it shows the members of the one region") {
  Cluster cluster({.status_pages = true});
  Found(cluster);
  const Json survey = NewSurvey(cluster, 2);
  CHECK(survey["pd"].is_null());
  CHECK(survey["stores"].size() == 3);
  const Json regions = Body(cluster, 2, "/ui/regions");
  REQUIRE(regions.size() == 1);
  CHECK(regions[0]["leader"] == ToString(cluster.AwaitLeader()));
}

}  // namespace
}  // namespace orrery
