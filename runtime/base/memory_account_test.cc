#include <doctest/doctest.h>
#include <vector>

#include "runtime/base/memory_account.h"

namespace orrery {
namespace {

constexpr size_t kAccountMib = size_t{1} << 20;
constexpr size_t kAccountSmall = size_t{256} << 10;

TEST_CASE("MemoryAccount: large holders share a quarter, and cannot keep smaller ones out") {
  MemoryAccount account;
  MemoryAccount::Charge large(&account);
  CHECK(large.Set(9999 * kAccountMib).ok());
  account.set_limit(256 * kAccountMib);
  CHECK(large.Set(99 * kAccountMib).ok());
  large.Clear();
  CHECK(large.Set(64 * kAccountMib).ok());
  CHECK(large.Set(64 * kAccountMib + 1).message().ends_with("64 MiB, a quarter of limits.memory_bytes"));
  std::vector<MemoryAccount::Charge> small;
  while (small.emplace_back(&account).Set(kAccountSmall).ok()) REQUIRE(small.size() < 100);
  CHECK(account.charged() == 80 * kAccountMib);
  CHECK(small.back().Set(MemoryAccount::kTinyBytes).ok());
  CHECK(account.refusals() == 2);
  small.clear();
  large = MemoryAccount::Charge();
  CHECK(account.charged() == 0);
}

TEST_CASE("MemoryAccount: memory that nobody was charged for counts too") {
  size_t resident_mib = 100;
  MemoryAccount account([&] { return resident_mib * kAccountMib; });
  account.set_limit(256 * kAccountMib);
  const auto admits = [&](size_t bytes) {
    const bool is_charged = MemoryAccount::Charge(&account).Set(bytes).ok();
    CHECK(account.CheckBuffer(bytes).ok() == is_charged);
    return is_charged;
  };
  CHECK(admits(8 * kAccountMib));
  CHECK(account.CheckConnection(9000).ok());
  CHECK_FALSE(account.IsTight());
  resident_mib = 255;
  CHECK(account.IsTight());
  CHECK_FALSE(admits(8 * kAccountMib));
  CHECK(admits(kAccountSmall));
  CHECK(account.CheckConnection(9000).message() ==
        "not enough memory: the store uses 255 MiB, and limits.memory_bytes is 256 MiB");
  resident_mib = 275;
  CHECK_FALSE(admits(kAccountSmall));
  CHECK(admits(MemoryAccount::kTinyBytes));
  resident_mib = 290;
  CHECK_FALSE(admits(1025));
  CHECK(admits(1024));
  CHECK(account.CheckConnection(63).ok());
}

}  // namespace
}  // namespace orrery
