// The history drill reports keys that are not one moment of one history.

#include <doctest/doctest.h>

#include "faults/history/lineage.h"

namespace orrery::faults {
namespace {

/// Applies the next write to `keys`.
Lineage::Keys AfterWrite(Lineage& lineage, Lineage::Keys keys, uint64_t other_key,
                         const std::string& keyspace = "shop") {
  const Lineage::Keys write = lineage.NextWrite(keyspace, keys[Bytes(Lineage::kHead)], other_key);
  for (const auto& [key, value] : write) keys[key] = value;
  return keys;
}

TEST_CASE("Lineage: every state of every branch passes, and a mixture of two branches does not") {
  Lineage lineage;
  const Lineage::Keys copied = AfterWrite(lineage, {}, 1);
  const Lineage::Keys abandoned = AfterWrite(lineage, copied, 2);
  const Lineage::Keys later = AfterWrite(lineage, copied, 3);
  for (const Lineage::Keys& keys : {Lineage::Keys(), copied, abandoned, later})
    CHECK(lineage.Judge("shop", keys) == "");
  Lineage::Keys extra = later;
  extra["history/02"] = abandoned.at("history/02");
  CHECK(lineage.Judge("shop", extra) == "the state after write 3 has history/03 = 3, but there is history/02 = 2");
  Lineage::Keys missing = later;
  missing.erase("history/01");
  CHECK(lineage.Judge("shop", missing) == "the state after write 3 has history/01 = 1, but there is history/03 = 3");
  CHECK(lineage.Descends(later, copied));
  CHECK(lineage.Descends(later, {}));
  CHECK_FALSE(lineage.Descends(later, abandoned));
  CHECK_FALSE(lineage.Descends({}, copied));
}

TEST_CASE("Lineage: keys must be in their own keyspace, and not from the future") {
  Lineage lineage;
  const Lineage::Keys old_tenant = AfterWrite(lineage, AfterWrite(lineage, {}, 1), 2);
  lineage.OnCommitted(old_tenant, Timestamp(10));
  CHECK(lineage.Judge("shop", old_tenant, Timestamp(10)) == "");
  CHECK(lineage.Judge("shop", old_tenant, Timestamp(9)).ends_with("was committed only at 10"));
  CHECK(lineage.Judge("other", old_tenant).ends_with("is in keyspace \"other\""));
  CHECK(lineage.Judge("", old_tenant).ends_with("is in keyspace \"\""));
  CHECK(lineage.Judge("shop", {{"history/01", "99"}}).ends_with("was never written"));

  lineage.OnDeleting(old_tenant.at(Bytes(Lineage::kHead)));
  CHECK(lineage.Judge("", old_tenant) == "");
  Lineage::Keys inherited = AfterWrite(lineage, {}, 3);
  inherited["history/01"] = old_tenant.at("history/01");
  CHECK(lineage.Judge("shop", inherited).ends_with("the keyspace was created again"));
}

}  // namespace
}  // namespace orrery::faults
