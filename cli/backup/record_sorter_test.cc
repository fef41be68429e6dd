#include "cli/backup/record_sorter.h"

#include <doctest/doctest.h>

#include <map>

#include "api/limits.h"
#include "runtime/base/random.h"
#include "runtime/real/test_folder.h"

namespace orrery::cli {
namespace {

TEST_CASE("RecordSorter: the last record of each key comes in key order, through any number of merge passes") {
  const TestFolder folder;
  for (uint64_t seed = 1; seed <= 24; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const SorterOptions options{.run_bytes = size_t{64} << (seed % 12 * 2), .fan_in = 2 + random.Below(6)};
    RecordSorter sorter(SpillFile::Create(folder.path()).value(), options);
    std::map<Bytes, Bytes> expected;
    for (uint64_t left = seed == 1 ? 0 : random.Below(2000); left > 0; --left) {
      const size_t key_bytes = random.Chance(0.02) ? kKeyBytesMax : 1 + random.Below(3);
      const Bytes key(key_bytes, static_cast<char>(random.Below(256)));
      Bytes value = random.Chance(0.1) ? "" : std::to_string(left);
      if (random.Chance(0.01)) value.resize(random.Below(200'000), static_cast<char>(left));
      REQUIRE(sorter.Add(key, value).ok());
      expected[key] = value;
    }
    REQUIRE(sorter.Finish().ok());
    std::vector<std::pair<Bytes, Bytes>> sorted;
    while (sorter.Next([&](ByteView key, ByteView value) { sorted.emplace_back(key, value); }).value()) continue;
    CHECK((sorted == std::vector<std::pair<Bytes, Bytes>>(expected.begin(), expected.end())));
    CHECK(std::filesystem::is_empty(folder.path()));
  }
}

}  // namespace
}  // namespace orrery::cli
