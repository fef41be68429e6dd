#include <doctest/doctest.h>

#include "cli/common/table.h"
#include "cli/kv/latencies.h"
#include "cli/kv/shell.h"
#include "cli/serve/store_settings.h"

namespace orrery::cli {
namespace {

TEST_CASE("SplitWords: blanks separate, quotes keep them") {
  CHECK(*SplitWords("put  key \"a \\\"b\\\" c\" ") == std::vector<std::string>{"put", "key", "a \"b\" c"});
  CHECK(SplitWords("  ")->empty());
  CHECK(*SplitWords("put k \"\"") == std::vector<std::string>{"put", "k", ""});
  CHECK(SplitWords("put \"k").code() == StatusCode::kInvalidArgument);
}

TEST_CASE("SplitWords: a quotation takes bytes as scans print them") {
  CHECK(*SplitWords(R"(get "a\xffb" b\xff "\xf" "\\xff")") == std::vector<std::string>{"get",
                                                                                       "a\xff"
                                                                                       "b",
                                                                                       "b\\xff", "xf", "\\xff"});
}

TEST_CASE("Latencies: quantiles of a known distribution") {
  Latencies latencies;
  for (int i = 1; i <= 100; ++i) latencies.Add(microseconds(i));
  CHECK(latencies.QuantileMicros(0.5) == 51);
  CHECK(latencies.QuantileMicros(0.99) == 100);
  CHECK(latencies.MeanMicros() == doctest::Approx(50.5));
  CHECK(Latencies().QuantileMicros(0.5) == 0);
}

TEST_CASE("Table: columns are as wide as their widest cell") {
  Table table({"a", "bb"});
  table.Add({"xxx", "y"});
  CHECK(table.ToString() == "a    bb\nxxx  y\n");
}

StoreArguments JoiningWith(std::vector<std::string> settings) {
  StoreArguments arguments;
  arguments.join = arguments.advertise = "127.0.0.1";
  arguments.data_directory = "data";
  arguments.settings = std::move(settings);
  return arguments;
}

TEST_CASE("Store settings: a flag supplies the master key for the other keys of its section") {
  for (const char* other :
       {"encryption.allow_plain=true", "encryption.key_file=other", "encryption.key_command=other"}) {
    for (const bool is_file : {true, false}) {
      StoreArguments arguments = JoiningWith({"encryption.allow_plain=true", other});
      (is_file ? arguments.keys.file : arguments.keys.command) = "flag";
      const Result<StoreSettings> settings = LoadStoreSettings(arguments);
      REQUIRE(settings.ok());
      CHECK(settings->cluster.allows_plain);
      CHECK(settings->cluster.master_keys.file == arguments.keys.file);
      CHECK(settings->cluster.master_keys.command == arguments.keys.command);
    }
  }
  CHECK(LoadStoreSettings(JoiningWith({"encryption.allow_plain=true"})).code() == StatusCode::kInvalidArgument);
}

TEST_CASE("Store settings: certificates, addresses and labels combine with the keys of their sections") {
  for (const char* setting :
       {"tls.status=false", "tls.ca=ca.pem", "cluster_tls.user=u", "cluster_tls.mode=accept", "cluster_tls.ca=ca.pem",
        "auth.required=true", "redis.standalone=true", "placement.leader_zones=['a']"}) {
    StoreArguments arguments = JoiningWith({setting});
    arguments.certificates = "certs";
    arguments.client_addresses["redis"] = "127.0.0.1:1";
    arguments.labels = {"zone=a"};
    CHECK_MESSAGE(LoadStoreSettings(arguments).ok(), std::string(setting));
  }
}

}  // namespace
}  // namespace orrery::cli
