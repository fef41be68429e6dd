#include "api/access/rights.h"

#include <doctest/doctest.h>

#include "api/access/access_denied.h"

namespace orrery {
namespace {

constexpr DataScope kRawDefault{.kind = DataKind::kRaw};

TEST_CASE("Rights: a grant covers its prefix, kind, keyspace and permission only") {
  Rights rights("ann");
  rights.Add(DataKind::kRaw, 0, "app/", kMayRead);
  CHECK(rights.CheckKey(kRawDefault, "app/", kMayRead).ok());
  CHECK(rights.CheckKey(kRawDefault, "app/\xff", kMayRead).ok());
  for (const char* key : {"", "app", "app0", "apq/"})
    CHECK(IsAccessDenied(rights.CheckKey(kRawDefault, key, kMayRead)));
  CHECK_FALSE(rights.AllowsKey({.kind = DataKind::kRaw, .id = 1}, "app/a", kMayRead));
  CHECK_FALSE(rights.AllowsKey({.kind = DataKind::kTransactional}, "app/a", kMayRead));
  CHECK(rights.CheckKey(kRawDefault, "app/\n", kMayRead | kMayWrite).message() ==
        "access denied: user ann lacks write on \"app/\\x0a\" (raw data, keyspace 0)");
  CHECK(IsAccessDenied(rights.CheckClusterAdmin()));
}

TEST_CASE("Rights: HasGrantsOf notices every lost grant, and no added one") {
  const auto with = [](std::initializer_list<const char*> prefixes, Permissions permissions = kMayRead) {
    Rights rights("ann");
    for (const char* prefix : prefixes) rights.Add(DataKind::kRaw, 0, prefix, permissions);
    return rights;
  };
  Rights admin("ann");
  admin.MakeClusterAdmin();
  CHECK(with({"a", "b", "c"}).HasGrantsOf(with({"a", "c"})));
  CHECK(admin.HasGrantsOf(with({"a"})));
  CHECK_FALSE(with({"a", "c"}).HasGrantsOf(with({"a", "b"})));
  CHECK_FALSE(with({"a"}, kMayWrite).HasGrantsOf(with({"a"})));
  CHECK_FALSE(with({""}).HasGrantsOf(admin));
}

TEST_CASE("Rights: a range needs all of its keys, from one grant or from adjacent ones") {
  Rights rights("ann");
  for (const char* prefix : {"a", "b", "d\xff", "\xff"}) rights.Add(DataKind::kRaw, std::nullopt, prefix, kMayRead);
  const auto allows = [&](ByteView begin, ByteView end) {
    return rights.CheckRange(kRawDefault, begin, end, kMayRead).ok();
  };
  CHECK(allows("a", "b"));
  CHECK(allows("am", "c"));
  CHECK_FALSE(allows("a", Bytes("c\0", 2)));
  CHECK_FALSE(allows("", "b"));
  CHECK_FALSE(allows("a", ""));
  CHECK(allows("d\xff", "e"));
  CHECK(allows("\xff", ""));
  CHECK(allows("c", "c"));
  CHECK_FALSE(allows("b", "a"));
  CHECK_FALSE(rights.CheckPrefix(kRawDefault, "", kMayRead).ok());
}

}  // namespace
}  // namespace orrery
