#include "server/store/addresses/dialer.h"

#include <doctest/doctest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task.h"
#include "runtime/node.h"
#include "runtime/runtime.h"
#include "sim/world.h"

namespace orrery::joining {
namespace {

/// A process that greets once. It sees the given names, and store N at each address that `stores` maps to N. A name
/// without an entry never resolves.
class GreetingNode final : public Node, private Dialer {
 public:
  struct Site {
    std::map<std::string, std::vector<std::string>> names;
    std::map<std::string, uint64_t> stores;
  };

  GreetingNode(Runtime& runtime, const Site& site, const std::vector<std::string>& asked, std::string& result)
      : runtime_(runtime), site_(site), task_(runtime.domain.Spawn("greet", [this, &asked, &result] {
          for (const auto& [address, greeting] : GreetAll(runtime_, *this, asked, Deadline::Never(), kGreetingGrace)) {
            result += address + "=" + (greeting.ok() ? ToString(greeting->node) : "none") + " ";
          }
        })) {}
  void RequestStop() override {}

 private:
  Result<std::vector<std::string>> Resolve(const std::string& address, Deadline /*deadline*/) override {
    if (!site_.names.contains(address)) runtime_.scheduler.SleepFor(hours(1));
    return site_.names.at(address);
  }
  Result<Greeting> Greet(const std::string& address, Deadline /*deadline*/) override {
    if (!site_.stores.contains(address)) return Status(StatusCode::kUnavailable, "no answer");
    return Greeting{ClusterId(1), NodeId(site_.stores.at(address))};
  }
  Result<ClusterLine> LineTo(ClusterId /*cluster*/) override { return Status(StatusCode::kInvalidArgument, "unused"); }

  Runtime& runtime_;
  const Site& site_;
  Task task_;
};

std::string Entries(const GreetingNode::Site& site, const std::vector<std::string>& asked) {
  std::string result;
  sim::World world({.choices = {.seed = 1}});
  world.AddNode(NodeId(9),
                [&](Runtime& runtime) { return std::make_unique<GreetingNode>(runtime, site, asked, result); },
                {.has_engine = false});
  world.BootAll();
  world.RunFor(seconds(1));
  return result;
}

TEST_CASE("GreetAll: a name that leads to one process keeps its name, also if the other family is silent") {
  const GreetingNode::Site site{
      .names = {{"both", {"[::1]", "1.1"}}, {"one", {"[::2]", "1.2"}}, {"down", {"[::3]", "1.3"}}},
      .stores = {{"[::1]", 1}, {"1.1", 1}, {"1.2", 2}}};
  CHECK(Entries(site, {"one", "both", "down"}) == "one=2 both=1 down=none ");
  CHECK(Entries(site, {"silent", "one"}) == "silent=none one=2 ");
}

TEST_CASE("GreetAll: a shared name gives each process once and each silent address, sorted") {
  const GreetingNode::Site site{.names = {{"all", {"[::1]", "1.3", "1.2", "1.1"}}, {"two", {"1.2"}}},
                                .stores = {{"[::1]", 1}, {"1.1", 1}, {"1.2", 2}}};
  CHECK(Entries(site, {"all"}) == "1.1=1 1.2=2 1.3=none ");
  CHECK(Entries(site, {"all", "two"}) == "1.1=1 1.3=none two=2 ");
}

}  // namespace
}  // namespace orrery::joining
