#include <doctest/doctest.h>

#include "server/redis/cluster/door_name.h"
#include "server/store_config.h"

using namespace orrery;

namespace {

constexpr char kGood[] = R"(cluster_id = 7
name = "demo"

[[store]]
id = 2
address = "127.0.0.1:7002"

[[store]]
id = 1
address = "127.0.0.1:7001"
data_dir = "/var/lib/orrery/1"
status_address = "127.0.0.1:8001"

[raft]
tick_ms = 50
lease_reads = false

[storage]
block_cache_bytes = 1000000

[limits]
slow_reads_max = 9
)";

std::string ErrorOf(std::string_view text) {
  const Result<ClusterConfig> config = ParseClusterConfig(text, "cluster.toml");
  return config.ok() ? "no error" : std::string(config.status().message());
}

std::string With(std::string_view line) {
  return std::string(line) + "\n" + kGood;
}

}  // namespace

TEST_CASE("Cluster configuration: a good file is read as written") {
  const Result<ClusterConfig> config = ParseClusterConfig(kGood, "cluster.toml");
  REQUIRE_MESSAGE(config.ok(), ErrorOf(kGood));
  CHECK(config.value().cluster == ClusterId(7));
  CHECK(config.value().name == "demo");
  REQUIRE(config.value().stores.size() == 2);
  CHECK(config.value().stores[0].data_directory == "/var/lib/orrery/1");
  CHECK(config.value().ForStore(StoreId(1), StartMode::kNew).value().status_address == "127.0.0.1:8001");
  CHECK(config.value().options.region.tick == milliseconds(50));
  CHECK(!config.value().options.region.lease_reads);
  CHECK(config.value().options.engine.block_cache_bytes == 1000000);
  CHECK(config.value().options.slow_reads_max == 9);
}

TEST_CASE("Cluster configuration: when silent stores are given up") {
  const std::string good = "cluster_id = 7\n[[store]]\nid = 1\naddress = \"a:1\"\nroles = [\"store\", \"pd\"]\n";
  const std::string timings = good + "[placement]\nsilent_after_ms = 6000\ndown_after_ms = ";
  const Result<ClusterConfig> config = ParseClusterConfig(timings + "9000\n", "cluster.toml");
  REQUIRE_MESSAGE(config.ok(), config.status().ToString());
  CHECK(config->placement.silent_after == seconds(6));
  CHECK(config->placement.down_after == seconds(9));
  CHECK(ErrorOf(timings + "5000\n").ends_with("placement.down_after_ms: must be at least placement.silent_after_ms"));
}

TEST_CASE("Cluster configuration: doors for TiKV's clients, each at an address of its own") {
  const std::string begin = "cluster_id = 7\n[[store]]\nid = 1\naddress = \"a:1\"\nroles = [\"store\", \"pd\"]\n";
  const Result<ClusterConfig> config = ParseClusterConfig(
      begin + "tikv_address = \"a:2\"\npd_address = \"a:3\"\npd_raw_address = \"a:4\"\n", "cluster.toml");
  REQUIRE(config.ok());
  const StoreConfig store = config.value().ForStore(StoreId(1), StartMode::kNew).value();
  const Doors doors = {{kTikvDoor, "a:2"}, {kPdDoor, "a:3"}, {kPdRawDoor, "a:4"}};
  CHECK(store.doors == doors);
  CHECK(store.listed_doors.at(StoreId(1)) == doors);
  CHECK(ErrorOf(begin + "pd_address = \"a:1\"\n").starts_with("cluster.toml:6: store.pd_address: a:1 is listed twice"));
  CHECK(ErrorOf(begin + "pd_address = \"a:2\"\ntikv_address = \"a:2\"\n").find("a:2 is listed twice") !=
        std::string::npos);
  CHECK(ErrorOf(begin + "tikv_address = \"a\"\n").starts_with("cluster.toml:6: store.tikv_address"));
}

TEST_CASE("Cluster configuration: TLS needs a certificate and its key") {
  const std::string store = "cluster_id = 7\n[[store]]\nid = 1\naddress = \"a:1\"\n";
  const auto parse = [&](const std::string& tls) { return ParseClusterConfig(store + tls, "c.toml"); };
  const Result<ClusterConfig> good = parse("[tls]\ncertificate = \"c\"\nkey = \"k\"\nca = \"a\"\n");
  REQUIRE(good.ok());
  const TlsFiles tls = good->ForStore(StoreId(1), StartMode::kNew)->tls;
  CHECK(tls.wanted());
  CHECK(tls.certificate + tls.key + tls.ca == "cka");
  CHECK_FALSE(parse("")->tls.wanted());
  CHECK(parse("[tls]\nkey = \"k\"\n").status().message() == "c.toml:5: tls.certificate: is missing");
  CHECK(parse("[tls]\ncertificate = \"c\"\n").status().message() == "c.toml:5: tls.key: is missing");
  CHECK(parse("[tls]\ncert = \"c\"\n").status().message() == "c.toml:6: tls.cert: unknown key");
}

TEST_CASE("Cluster configuration: certificates are optional only where access control asks for passwords") {
  const std::string secure =
      "cluster_id = 7\ncluster_tls.directory = 'd'\n"
      "store = [{id = 1, address = 'a:1', tikv_address = 'a:2', roles = ['store', 'pd']}]\n";
  const std::string guarded = secure + "auth.required = true\ntls.directory = 'd'\n";
  const auto refuses = [](const std::string& text, const char* words) {
    return ErrorOf(text).find(words) != std::string::npos;
  };
  const Result<ClusterConfig> good = ParseClusterConfig(
      guarded + "tls.status = true\ntls.optional_at = ['status', 'redis']\nauth.public_metrics = true\n", "c");
  REQUIRE(good.ok());
  const StoreConfig store = good->ForStore(StoreId(1), StartMode::kNew).value();
  CHECK((store.tls.wanted() && store.tls.has_ca() && store.auth.public_metrics));
  CHECK((store.tls.optional_at_status && store.tls.optional_at_redis));
  CHECK_FALSE(ParseClusterConfig(guarded + "tls.optional_at = ['redis']", "c")->tls.optional_at_status);
  CHECK(refuses(guarded + "tls.optional_at = ['tikv']", "tls.optional_at: \"tikv\" takes no passwords"));
  CHECK(refuses(guarded + "tls.optional_at = ['status']", "set tls.status = true"));
  CHECK(refuses(guarded + "tls.key = 'k'", "tls.certificate: is missing"));
  CHECK(refuses(secure + "tls = {directory = 'd', optional_at = ['redis']}", "tls.optional_at: needs auth.required"));
  CHECK(refuses(secure + "tls = {certificate = 'c', key = 'k', optional_at = ['redis']}", "no effect without tls.ca"));
  CHECK(refuses(secure + "tls.directory = ''", "tls.directory: is empty"));
  CHECK(refuses(secure + "auth.public_metrics = true", "auth.public_metrics: has no effect without auth.required"));
}

TEST_CASE("Cluster configuration: the placement driver keeps an odd number of members, or leaves them alone") {
  const std::string text = "cluster_id = 7\nstore = [{id = 1, address = 'a:1', roles = ['store', 'pd']}]\n";
  CHECK(ParseClusterConfig(text, "c")->placement.pd_members == 0);
  CHECK(ParseClusterConfig(text + "placement.pd_members = 5", "c")->placement.pd_members == 5);
  CHECK(ErrorOf(text + "placement.pd_members = 4").starts_with("cluster.toml:3: placement.pd_members: must be odd"));
  CHECK(ErrorOf(text + "placement.pd_members = 11").starts_with("cluster.toml:3: placement.pd_members: is 11"));
}

TEST_CASE("Cluster configuration: [cluster_tls] needs a directory or all three files, and requires TLS by default") {
  const std::string store = "cluster_id = 7\n[[store]]\nid = 1\naddress = \"a:1\"\n";
  const auto parse = [&](const std::string& keys) { return ParseClusterConfig(store + "[cluster_tls]\n" + keys, "c"); };
  const auto error_of = [&](const std::string& keys) { return std::string(parse(keys).status().message()); };
  CHECK(ParseClusterConfig(store, "c")->cluster_tls.mode == ClusterTlsMode::kOff);
  CHECK(parse("directory = 'd'")->cluster_tls.mode == ClusterTlsMode::kRequire);
  CHECK(parse("directory = 'd'\nmode = 'accept'")->cluster_tls.mode == ClusterTlsMode::kAccept);
  CHECK(parse("directory = 'd'\nmode = 'dial'")->cluster_tls.mode == ClusterTlsMode::kDial);
  CHECK(parse("directory = 'd'\nuser = 'u'")->cluster_tls.user == "u");
  const ClusterTlsConfig files = parse("ca = 'a'\ncertificate = 'c'\nkey = 'k'")->cluster_tls;
  CHECK(files.ca + files.certificate + files.key == "ack");
  CHECK(error_of("").starts_with("c:5: cluster_tls.directory: is missing"));
  CHECK(error_of("certificate = 'c'\nkey = 'k'").starts_with("c:5: cluster_tls.directory: is missing"));
  CHECK(error_of("directory = 'd'\ncertificate = 'c'") == "c:5: cluster_tls.key: is missing");
  CHECK(error_of("directory = ''") == "c:6: cluster_tls.directory: is empty");
  CHECK(error_of("dir = 'd'") == "c:6: cluster_tls.dir: unknown key");
  CHECK(error_of("directory = 'd'\nmode = 'on'").starts_with("c:7: cluster_tls.mode: \"on\" is not a mode"));
  CHECK(error_of("user = 'u'\nca = 'a'\ncertificate = 'c'\nkey = 'k'").starts_with("c:6: cluster_tls.user: has no"));
}

TEST_CASE("Cluster configuration: a door for Redis' clients") {
  const std::string text = "cluster_id = 7\n[[store]]\nid = 1\naddress = \"a:1\"\nredis_address = \"a:6379\"\n";
  const Result<ClusterConfig> config = ParseClusterConfig(text, "cluster.toml");
  REQUIRE(config.ok());
  const StoreConfig store = config.value().ForStore(StoreId(1), StartMode::kNew).value();
  CHECK(store.doors.at(kRedisDoor) == "a:6379");
  CHECK(ParseClusterConfig(text + "[redis]\npassword_file = \"p\"\n", "c")->redis_password_file == "p");
  const auto redelivers = ParseClusterConfig(text + "[redis]\nredeliver_prefixes = [\"a\", \"b\"]\n", "c");
  CHECK(redelivers->redis_redeliver_prefixes == std::vector<std::string>{"a", "b"});
  CHECK(ErrorOf(text + "[redis]\nredeliver_prefixes = \"a\"\n").ends_with("must be an array of strings"));
  CHECK(ErrorOf(text + "[redis]\npassword = \"p\"\n") == "cluster.toml:7: redis.password: unknown key");
  CHECK(ErrorOf(text + "[redis]\npassword_file = \"\"\n") == "cluster.toml:7: redis.password_file: is empty");
}

TEST_CASE("Cluster configuration: the address for Redis Cluster clients") {
  const std::string store = "cluster_id = 7\n[[store]]\nid = 1\naddress = \"a:1\"\n";
  const std::string text = store + "redis_address = \"b:6379\"\n";
  const auto door_of = [&](const std::string& value) {
    return ParseClusterConfig(text + "redis.cluster_address = " + value, "c")->stores[0].doors.at(kRedisClusterDoor);
  };
  CHECK(door_of("7379") == "b:7379");
  CHECK(door_of("'[::]:7'") == "[::]:7");
  CHECK(ParseClusterConfig(text + "[redis]\ncluster_address = 7379", "c")->redis_cluster_address == "7379");
  CHECK(ErrorOf(text + "redis.cluster_address = 6379").ends_with("b:6379 is listed twice"));
  CHECK(ErrorOf(text + "redis.cluster_address = 'b'").ends_with("is not host:port"));
  CHECK(ErrorOf(text + "redis.spread_slots = true").ends_with("store.redis.spread_slots: unknown key"));
  CHECK(ErrorOf(store + "redis.cluster_address = 7379").ends_with("needs a redis_address beside it"));
  CHECK_FALSE(ParseClusterConfig(text + "[redis]\ncluster_address = 65536", "c").ok());
}

TEST_CASE("Cluster configuration: shards are stores with the next ports, one Redis port and one memory limit") {
  const std::string store =
      "cluster_id = 7\n[[store]]\nid = 2\naddress = \"a:10\"\ndata_dir = \"d\"\nroles = [\"store\", \"pd\"]\n"
      "redis_address = \"a:6379\"\ntikv_address = \"a:20\"\npd_address = \"a:30\"\n";
  const Result<ClusterConfig> config =
      ParseClusterConfig(store + "shards = 3\n[limits]\nmemory_bytes = 3000000000\n", "c");
  REQUIRE(config.ok());
  CHECK(config->placement.members == std::vector{StoreId(2)});
  CHECK(config->placement.replicas == 1);
  CHECK(config->Find(StoreId(2))->data_directory == "d");
  CHECK(config->Find(StoreId(2002))->data_directory == "d/shard-2");
  const StoreConfig last = config->ForStore(StoreId(2002), StartMode::kNew).value();
  CHECK(last.address == "a:12");
  CHECK(last.doors == Doors{{kRedisDoor, "a:6379"}, {kTikvDoor, "a:22"}});
  CHECK(last.placement.labels.at("host") == "store-2");
  CHECK(last.placement.labels.at("shard") == "2");
  CHECK(last.options.memory_bytes == 1'000'000'000);
  const ClusterConfig named = ParseClusterConfig(store + "shards = 3\nshard_ids = [1002, 7002]\n", "c").value();
  CHECK(named.Find(StoreId(7002))->data_directory == "d/shard-2");
  const std::pair<const char*, const char*> refused[] = {
      {"shards = 0\n", "store.shards"},
      {"shards = 3\nshard_ids = [1002]\n", "store.shard_ids"},
      {"shards = 2\nshard_ids = [\"1002\"]\n", "store.shard_ids"},
      {"shards = 3\nshard_ids = [7002, 7002]\n", "the id 7002"},
      {"shards = 11\n", "shard 10 needs a:20, which is listed twice"},
      {"shards = 2\n[[store]]\nid = 1002\naddress = \"b:1\"\n", "1002 is listed twice"},
      {"shards = 2\nstatus_address = \"a:65535\"\n", "shard 1 has no port behind a:65535"},
      {"shards = 2\nlabels = { shard = \"1\" }\n", "sets the label shard itself"},
      {"shards = 2\n[limits]\nmemory_bytes = 300000000\n", "at least 256 MiB for each of 2 shards"}};
  for (const auto& [more, words] : refused) CHECK(ErrorOf(store + more).find(words) != std::string::npos);
  CHECK(ErrorOf("cluster_id = 7\n[[store]]\nid = 1\naddress = \"a:1\"\nshards = 2\n").find("\"pd\"") !=
        std::string::npos);
}

TEST_CASE("Cluster configuration: an address that others are told names a machine") {
  const std::string begin = "cluster_id = 7\n[[store]]\nid = 1\n";
  CHECK(ErrorOf(begin + "address = \"0.0.0.0:1\"\n").starts_with("cluster.toml:4: store.address: \"0.0.0.0:1\""));
  CHECK(ErrorOf(begin + "address = \"a:1\"\npd_address = \"[::]:2\"\n").find("store.pd_address") != std::string::npos);
  // Nobody is told where the status pages are.
  CHECK(ParseClusterConfig(begin + "address = \"a:1\"\nstatus_address = \"0.0.0.0:2\"\n", "cluster.toml").ok());
}

TEST_CASE("Cluster configuration: a store is found by its id, a stranger by its name") {
  const ClusterConfig config = ParseClusterConfig(kGood, "cluster.toml").value();
  CHECK(config.ForStore(StoreId(2), StartMode::kNew).value().address == "127.0.0.1:7002");
  CHECK(config.ForStore(StoreId(9), StartMode::kNew).status().message() == "the configuration lists no store 9");
}

TEST_CASE("Cluster configuration: errors name file, line and key") {
  CHECK(ErrorOf(With("colour = \"blue\"")) == "cluster.toml:1: colour: unknown key");
  CHECK(ErrorOf("cluster_id = \"seven\"") == "cluster.toml:1: cluster_id: is a string, must be an integer");
  CHECK(ErrorOf("cluster_id = 0") == "cluster.toml:1: cluster_id: must be at least 1");
  CHECK(ErrorOf("cluster_id = 1\n[raft]\nticks = 3") == "cluster.toml:3: raft.ticks: unknown key");
  CHECK(ErrorOf("cluster_id = 1\n[raft]\npre_vote = 3") ==
        "cluster.toml:3: raft.pre_vote: is an integer, must be true or false");
  CHECK(ErrorOf("cluster_id = 1\n[raft]\ntick_ms = -3") ==
        "cluster.toml:3: raft.tick_ms: is -3; it must be 1 to 10000 ms");
  CHECK(ErrorOf("cluster_id = 1\n[[store]]\nid = 1\naddress = \"here\"") ==
        "cluster.toml:4: store.address: \"here\" is not host:port");
  CHECK(ErrorOf("cluster_id = 1\n[[store]]\nid = 1\naddress = \"h:70000\"") ==
        "cluster.toml:4: store.address: \"h:70000\": the port must be a number from 1 to 65535");
  CHECK(ErrorOf("cluster_id = 1\n[[store]]\nid = 1\naddress = \"h:web\"") ==
        "cluster.toml:4: store.address: \"h:web\": the port must be a number from 1 to 65535");
  CHECK(ErrorOf("cluster_id = 1").find("store: no [[store]] is listed") != std::string::npos);
  CHECK(ErrorOf("name = \"x\"\n[[store]]\nid = 1\naddress = \"h:1\"").find("cluster_id: is missing") !=
        std::string::npos);
}

TEST_CASE("Cluster configuration: one store or one address twice is refused") {
  CHECK(ErrorOf(std::string(kGood) + "[[store]]\nid = 1\naddress = \"h:1\"\n").find("1 is listed twice") !=
        std::string::npos);
  CHECK(ErrorOf(std::string(kGood) + "[[store]]\nid = 3\naddress = \"127.0.0.1:7001\"\n")
            .find("127.0.0.1:7001 is listed twice") != std::string::npos);
}

TEST_CASE("Cluster configuration: values out of their range and syntax errors are refused") {
  CHECK(ErrorOf(std::string(kGood) + "requests_max = 0\n") ==
        "cluster.toml:23: limits.requests_max: is 0; it must be 1 to 1000000");
  CHECK(ErrorOf("cluster_id = = 1").find("cluster.toml:1: ") == 0);
  CHECK(ErrorOf("cluster_id = 1\n[*]\n").find("cluster.toml:2: ") == 0);
}

TEST_CASE(
    "Cluster configuration: characters beyond ASCII stand in texts and comments, anywhere else they are refused") {
  // Undefined behaviour of the library once (server/toml_library.h): what UBSan would have to say.
  for (const std::string_view odd : {"[\u00fc]", "[[\u00fc]]", "[raft.\u00fc]", "\u00fc = 1", "name = {\u00fc = 1}",
                                     "name = 1 \u00fc", "name = [\u00fc]"}) {
    CAPTURE(odd);
    CHECK(ErrorOf("cluster_id = 1\n" + std::string(odd) + "\n").find("cluster.toml:2: ") == 0);
  }
  CHECK(ErrorOf("cluster_id = 1\n[\u00fc]\n").find("saw '\u00fc'") != std::string::npos);
  CHECK(ErrorOf("# \u00fc\ncluster_id = 1\nname = \"\u00fc\" # \u00fc\n[[store]]\nid = 1\naddress = \"h:1\"\n") ==
        "no error");
}

TEST_CASE("Cluster configuration: a key out of the bound that another key sets is named, or that one") {
  const std::string base = "cluster_id = 1\n[[store]]\nid = 1\naddress = \"h:1\"\n[raft]\n";
  CHECK(ErrorOf(base + "election_ticks = 5\nheartbeat_ticks = 5\n") ==
        "cluster.toml:7: raft.heartbeat_ticks: is 5, must be at most 4 while raft.election_ticks is 5");
  CHECK(ErrorOf(base + "election_ticks = 2\n") ==
        "cluster.toml:6: raft.election_ticks: raft.heartbeat_ticks is 2, must be at most 1 while raft.election_ticks "
        "is 2");
  CHECK(ErrorOf(base + "[storage]\nfile_bytes = 1073741824\n") ==
        "cluster.toml:7: storage.file_bytes: storage.level_base_bytes is 268435456, must be at least 1073741824 while "
        "storage.file_bytes is 1073741824");
}

TEST_CASE("Cluster configuration: roles say who holds the placement driver") {
  const auto placed = [](std::string_view roles, std::string_view more) {
    return "cluster_id = 7\n[[store]]\nid = 2\naddress = \"h:2\"\nroles = " + std::string(roles) +
           "\n[[store]]\nid = 1\naddress = \"h:1\"\n" + std::string(more);
  };
  const Result<ClusterConfig> config =
      ParseClusterConfig(placed(R"(["store", "pd"])", "[placement]\nsplit_bytes = 65536\n"), "cluster.toml");
  REQUIRE(config.ok());
  CHECK(config->placement.members == std::vector<StoreId>{StoreId(2)});
  CHECK(config->placement.replicas == 2);  // As many as there are stores, up to three.
  CHECK(config->placement.split_bytes == 65536);
  CHECK(config->ForStore(StoreId(1), StartMode::kNew)->placement.members.size() == 1);

  const ClusterConfig apart = ParseClusterConfig(placed(R"(["pd"])", ""), "cluster.toml").value();
  CHECK(!apart.ForStore(StoreId(2), StartMode::kNew)->stores_data);
  CHECK(apart.placement.replicas == 1);
  CHECK(ErrorOf("cluster_id = 7\n[[store]]\nid = 2\naddress = \"h:2\"\nroles = [\"pd\"]\n") ==
        "cluster.toml:1: store.roles: no [[store]] has the role \"store\", so no process stores data");
  CHECK(ErrorOf(placed("[]", "")) == "cluster.toml:5: store.roles: is empty; use \"store\" or \"pd\"");
  CHECK(ErrorOf(placed(R"(["store", "king"])", "")) ==
        "cluster.toml:5: store.roles: \"king\" is not a role; use \"store\" or \"pd\"");
  CHECK(ErrorOf(placed(R"(["store"])", "[placement]\nreplicas = 3\n")) ==
        "cluster.toml:9: placement: no store has the role \"pd\", so there is no placement driver");
  CHECK(ErrorOf(placed(R"(["store", "pd"])", "[placement]\nreplicas = 0\n")) ==
        "cluster.toml:10: placement.replicas: is 0; it must be 1 to 9");
}

TEST_CASE("Cluster configuration: a key of an earlier release is ignored") {
  CHECK(ErrorOf(std::string(kGood) + "[raft2]\n").find("unknown key") != std::string::npos);
  CHECK(ParseClusterConfig("cluster_id = 7\n[raft]\nsession_expiry_entries = 5\nsession_checkpoint_entries = 5\n"
                           "[[store]]\nid = 1\naddress = \"a:1\"\n",
                           "cluster.toml")
            .ok());
}
