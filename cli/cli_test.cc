#include <doctest/doctest.h>

#include "cli/common/table.h"
#include "cli/kv/latencies.h"
#include "cli/kv/shell.h"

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

}  // namespace
}  // namespace orrery::cli
