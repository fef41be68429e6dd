// A simulation module that was written against the installed headers of release 0.4.0, and uses all that simulation.h
// declares. It must compile and run unchanged with every later release.

#include <orrery/simulation.h>

#include <set>
#include <string>

namespace {

using namespace std::chrono_literals;
using orrery::ClusterClient;
using orrery::Status;

/// Each step stores an order in a transaction. Every acknowledged order must be there in the end.
class Orders : public orrery::simulation::Workload {
 public:
  Status SetUp(Step& step) override {
    if (step.id() != 0) step.Fail("wrong-id", "SetUp has the id of a step");
    return step.client().Put("shop", "open");
  }

  Status Run(Step& step) override {
    const uint64_t amount = step.Random(10);
    if (amount >= 10) step.Fail("wrong-random", std::to_string(amount));
    const auto before = step.Now();
    step.Sleep(20ms);
    if (step.Now() - before < 10ms) step.Fail("wrong-time", "the calendar stood still during a sleep");

    const std::string key = "orders/" + std::to_string(step.id());
    if (!keys_.insert(key).second) step.Fail("wrong-id", key + " is used twice");
    ORRERY_RETURN_IF_ERROR(step.client().Atomically(
        [&](ClusterClient::Transaction& transaction) { return transaction.Put(key, std::to_string(amount)); }));
    acknowledged_.insert(key);
    return Status::Ok();
  }

  Status Check(Step& step) override {
    ORRERY_ASSIGN_OR_RETURN(const auto shop, step.client().Get("shop"));
    if (shop != "open") step.Fail("no-set-up", "the key shop is missing");
    ORRERY_ASSIGN_OR_RETURN(ClusterClient::Transaction transaction, step.client().Begin());
    for (const std::string& key : acknowledged_) {
      ORRERY_ASSIGN_OR_RETURN(const auto order, transaction.Get(key));
      if (!order) step.Fail("lost-order", key);
    }
    return Status::Ok();
  }

 private:
  std::set<std::string> keys_;
  std::set<std::string> acknowledged_;
};

/// Has a planted bug, which its first step finds whatever the schedule is. It keeps the default SetUp.
class Overdraft : public orrery::simulation::Workload {
 public:
  Status Run(Step& step) override {
    step.Note("withdraws from an empty account");
    step.Fail("overdrawn", "the balance is negative");
    return Status::Ok();
  }

  Status Check(Step& /*step*/) override { return Status::Ok(); }
};

}  // namespace

ORRERY_SIMULATION_WORKLOAD("orders", Orders);
ORRERY_SIMULATION_WORKLOAD("overdraft", Overdraft);
