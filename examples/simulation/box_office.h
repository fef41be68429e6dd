#pragma once

#include <orrery/cluster_client.h>

#include <string>

// The code under test. It knows only ClusterClient, so it runs against a real cluster as it is.
namespace box_office {

/// The keys of a seat's tickets begin with this.
inline std::string TicketsOf(uint64_t seat) {
  return "ticket/" + std::to_string(seat) + "/";
}

/// Sells the seat to `buyer`. kAlreadyExists if it is taken.
inline orrery::Status Sell(const orrery::ClusterClient& client, uint64_t seat, const std::string& buyer) {
  return client.Atomically([&](orrery::ClusterClient::Transaction& txn) -> orrery::Status {
    ORRERY_ASSIGN_OR_RETURN(const auto sold, txn.Scan(TicketsOf(seat), TicketsOf(seat) + "~", 1));
    if (!sold.empty()) return orrery::Status(orrery::StatusCode::kAlreadyExists, "the seat is taken");
#ifdef TICKETS_FIXED
    // Transactions conflict only if they write the same key. Without this write, two buyers who both find the seat free
    // each write a ticket of their own, and both commit.
    ORRERY_RETURN_IF_ERROR(txn.Put("seat/" + std::to_string(seat), buyer));
#endif
    return txn.Put(TicketsOf(seat) + buyer, "paid");
  });
}

}  // namespace box_office
