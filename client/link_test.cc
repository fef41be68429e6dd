#include <doctest/doctest.h>

#include <set>
#include <sstream>
#include <string>

// This program links every object of orrery_client, so it does not build if the client uses a library that it does not
// declare. The test judges those that it declares.

namespace orrery {
namespace {

TEST_CASE("Client library: it links neither RocksDB, Raft nor the placement driver") {
  std::set<std::string> libraries;
  std::istringstream list(ORRERY_CLIENT_LIBRARIES);
  for (std::string name; list >> name;) libraries.insert(name);
  REQUIRE(libraries.contains("orrery_base"));  // An indirect dependency: the list is transitive.

  for (const char* name : {"orrery_storage", "orrery_raft_core", "orrery_region_values", "orrery_region", "orrery_pd",
                           "orrery_pd_service", "orrery_server"}) {
    CHECK_MESSAGE(!libraries.contains(name), std::string(name));
  }
  for (const std::string& name : libraries) {
    CHECK_MESSAGE(name.find("rocks") == std::string::npos, name);
    CHECK_MESSAGE(name.find("Rocks") == std::string::npos, name);
  }
}

}  // namespace
}  // namespace orrery
