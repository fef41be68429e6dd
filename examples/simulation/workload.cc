#include <orrery/simulation.h>

#include <map>
#include <string>

#include "box_office.h"

// A workload for the simulator, which finds the bug in box_office.h (docs/simulate/modules.md).
namespace {

using orrery::Status;

constexpr uint64_t kSeats = 10;

class Tickets : public orrery::simulation::Workload {
 public:
  Status Run(Step& step) override {
    const uint64_t seat = step.Random(kSeats);
    const std::string buyer = "buyer" + std::to_string(step.id());
    step.Note(buyer + " asks for seat " + std::to_string(seat));
    Status status = box_office::Sell(step.client(), seat, buyer);
    if (status.ok()) confirmed_[seat] = box_office::TicketsOf(seat) + buyer;
    return status;
  }

  Status Check(Step& step) override {
    ORRERY_ASSIGN_OR_RETURN(orrery::ClusterClient::Transaction txn, step.client().Begin());
    for (uint64_t seat = 0; seat < kSeats; ++seat) {
      const std::string prefix = box_office::TicketsOf(seat);
      ORRERY_ASSIGN_OR_RETURN(const auto tickets, txn.Scan(prefix, prefix + "~", 2));
      // `explain` shows the history of the keys that the evidence names.
      if (tickets.size() > 1) {
        step.Fail("oversold", "a seat has two owners: " + tickets[0].first + " and " + tickets[1].first);
      } else if (confirmed_.contains(seat) && (tickets.empty() || tickets[0].first != confirmed_[seat])) {
        step.Fail("lost-ticket", confirmed_[seat] + " was confirmed, and is gone");
      }
    }
    return Status::Ok();
  }

 private:
  std::map<uint64_t, std::string> confirmed_;  ///< The key of the ticket, by seat.
};

}  // namespace

ORRERY_SIMULATION_WORKLOAD("tickets", Tickets);
