#include "api/methods.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

#include "api/kv_api.h"

namespace orrery {
namespace {

TEST_CASE("Methods: every method has its own name, because metrics are labelled by it") {
  std::set<std::string> names;
  for (const MethodInfo& method : kMethodTable) {
    CHECK(names.insert(method.name).second);
    CHECK(FindMethod(method.number) == &method);
  }
  CHECK(std::string(MethodName(StoreMethod::kRawGetKeyTtl)) == "RawGetKeyTTL");
  CHECK(std::string(MethodName(PdAdminMethod::kCancel)) == "CancelOperator");
}

TEST_CASE("Methods: retired numbers, and those of the RPC layer, are not in the table") {
  for (uint16_t number = 0; number < 20; ++number) CHECK(FindMethod(number) == nullptr);
  CHECK(KvMethodName(16) == "method 16");
  CHECK(KvMethodName(20) == "Regions");
  CHECK(KvMethodName(256) == "method 256");
}

}  // namespace
}  // namespace orrery
