#include "server/redis/commands/arguments.h"
#include "server/redis/data/glob.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("Patterns: stars, classes and escapes mean what they mean in Redis") {
  CHECK(MatchesGlob("*", ""));
  CHECK(MatchesGlob("h?llo", "hallo"));
  CHECK_FALSE(MatchesGlob("h?llo", "hllo"));
  CHECK(MatchesGlob("h*llo", "heeeello"));
  CHECK(MatchesGlob("*a*b", "xaxbxb"));
  CHECK_FALSE(MatchesGlob("*a*b", "xaxbxc"));
  CHECK(MatchesGlob("h[ae]llo", "hello"));
  CHECK_FALSE(MatchesGlob("h[^e]llo", "hello"));
  CHECK(MatchesGlob("h[a-c]llo", "hbllo"));
  CHECK(MatchesGlob("h\\*llo", "h*llo"));
  CHECK_FALSE(MatchesGlob("h\\*llo", "hxllo"));
  CHECK(MatchesGlob("[\\]]", "]"));
  CHECK_FALSE(MatchesGlob("[", "x"));
  // Many stars take no time to speak of.
  CHECK_FALSE(MatchesGlob(Bytes("a*a*a*a*a*a*a*a*a*a*a*a*b"), Bytes(5000, 'a')));
}

TEST_CASE("Numbers: only as Redis prints them") {
  CHECK(ParseInteger("-12") == -12);
  CHECK(ParseInteger("9223372036854775807") == INT64_MAX);
  for (const char* text : {"", "-", "+1", "01", "-0", " 1", "1 ", "1.0", "9223372036854775808"}) {
    CHECK_FALSE(ParseInteger(text));
  }
  CHECK(ParseDouble("+1.5e1") == 15);
  CHECK(ParseDouble("-inf").has_value());
  for (const char* text : {"", "nan", "1x", " 1", "+-1"}) CHECK_FALSE(ParseDouble(text));
}

TEST_CASE("Decimals: their sums are what people expect") {
  CHECK(*AddDecimals("0.1", "0.2") == "0.3");
  CHECK(*AddDecimals("10.50", "0.1") == "10.6");
  CHECK(*AddDecimals("5.0e3", "2.0e2") == "5200");
  CHECK(*AddDecimals("1", "-1") == "0");
  CHECK_FALSE(AddDecimals("1", "x").ok());
  CHECK_FALSE(AddDecimals("1", "inf").ok());
}

TEST_CASE("Slices: indexes from either end, never beyond it") {
  const auto slice = [](int64_t first, int64_t last) {
    const Slice found = SliceOf(first, last, 5);
    return std::pair(found.begin, found.size());
  };
  CHECK(slice(0, -1) == std::pair<int64_t, int64_t>(0, 5));
  CHECK(slice(-3, -2) == std::pair<int64_t, int64_t>(2, 2));
  CHECK(slice(1, 100) == std::pair<int64_t, int64_t>(1, 4));
  CHECK(slice(-100, 0) == std::pair<int64_t, int64_t>(0, 1));
  CHECK(slice(3, 2).second == 0);
  CHECK(slice(7, 9).second == 0);
  CHECK(slice(0, -100).second == 0);
}

}  // namespace
}  // namespace orrery
