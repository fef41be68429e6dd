#include "server/store/addresses/address_verdicts.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

bool RecordOwn(AddressVerdicts& verdicts, uint32_t reached, uint32_t failed) {
  return verdicts.Record(AddressVerdicts::kOwn, "db:1", {.reached = reached, .failed = failed, .problem = "refused"});
}

TEST_CASE("AddressVerdicts: two failed rounds in a row make a store unreachable, and one success ends that") {
  AddressVerdicts verdicts;
  CHECK_FALSE(RecordOwn(verdicts, 0, 2));
  CHECK_FALSE(RecordOwn(verdicts, 1, 1));  // A tie is no failure.
  CHECK_FALSE(RecordOwn(verdicts, 1, 2));
  CHECK(verdicts.IsAnyUndecided());
  CHECK(verdicts.Problem().empty());
  CHECK(RecordOwn(verdicts, 0, 1));
  CHECK(verdicts.Problem() == "refused");
  CHECK_FALSE(RecordOwn(verdicts, 0, 0));
  CHECK(verdicts.is_unreachable());
  CHECK(RecordOwn(verdicts, 1, 0));
  CHECK_FALSE(verdicts.is_unreachable());
}

TEST_CASE("AddressVerdicts: a store stays unchecked through a first failure, but not if nobody can tell") {
  AddressVerdicts verdicts;
  CHECK_FALSE(verdicts.is_unchecked());
  verdicts.ExpectChecks();
  RecordOwn(verdicts, 0, 2);
  CHECK(verdicts.is_unchecked());
  RecordOwn(verdicts, 0, 0);
  CHECK_FALSE(verdicts.is_unchecked());
}

TEST_CASE("AddressVerdicts: a client address is reported, and does not make the store unreachable") {
  AddressVerdicts verdicts;
  clusterpb::Activity activity;
  verdicts.Record("tikv", "db:2", {.failed = 1, .problem = "refused"});
  verdicts.Describe(activity);
  CHECK(activity.addresses().empty());
  verdicts.Record("tikv", "db:2", {.failed = 1, .problem = "refused"});
  verdicts.Describe(activity);
  REQUIRE(activity.addresses_size() == 1);
  CHECK(activity.addresses(0).problem() == "refused");
  CHECK_FALSE(verdicts.is_unreachable());
}

}  // namespace
}  // namespace orrery
