#include <orrery/cluster_client.h>

#include <cstdlib>
#include <future>
#include <iostream>
#include <string>
#include <vector>

// Eight threads try to sell the same twenty seats, and each seat is sold once:
//
//   tickets CLUSTER_ID 127.0.0.1:7701 127.0.0.1:7702 127.0.0.1:7703      the addresses of stores 1, 2, 3
namespace {

using orrery::ClusterClient;
using orrery::Status;

constexpr size_t kSeats = 20;
constexpr int kSellers = 8;

Status SellNextSeat(ClusterClient::Transaction& txn, const std::string& seller, bool& sold_out) {
  const auto stored = txn.Get("sold");
  if (!stored.ok()) return stored.status();
  const size_t sold = std::stoul(stored->value_or("0"));
  sold_out = sold == kSeats;
  if (sold_out) return Status::Ok();
  if (Status put = txn.Put("seat/" + std::to_string(sold), seller); !put.ok()) return put;
  return txn.Put("sold", std::to_string(sold + 1));
}

Status Sell(const ClusterClient& client, const std::string& seller) {
  Status status;
  for (bool sold_out = false; status.ok() && !sold_out;) {
    status = client.Atomically([&](ClusterClient::Transaction& txn) { return SellNextSeat(txn, seller, sold_out); });
  }
  return status.ok() ? client.Put("finished/" + seller, "yes", std::chrono::hours(1)) : status;
}

Status Run(const orrery::ClusterClientOptions& options) {
  ORRERY_ASSIGN_OR_RETURN(const ClusterClient client, ClusterClient::Open(options));
  std::vector<std::future<Status>> sellers(kSellers);
  for (size_t i = 0; i < sellers.size(); ++i)
    sellers[i] = std::async(std::launch::async, Sell, client, std::to_string(i));
  for (std::future<Status>& seller : sellers) ORRERY_RETURN_IF_ERROR(seller.get());
  ORRERY_ASSIGN_OR_RETURN(ClusterClient::Transaction txn, client.Begin());
  ORRERY_ASSIGN_OR_RETURN(const auto seats, txn.Scan("seat/", "seat0", 100));
  ORRERY_ASSIGN_OR_RETURN(const auto finished, client.Scan("finished/", "finished0", 100));
  ORRERY_ASSIGN_OR_RETURN(const bool first, client.CompareAndSwap("announced", std::nullopt, "yes"));
  std::cout << finished.size() << " sellers sold " << seats.size() << " seats" << (first ? "\n" : ", as before\n");
  return Status::Ok();
}

}  // namespace

int main(int argc, char** argv) {
  orrery::ClusterClientOptions options;
  if (argc > 1) options.cluster_id = std::strtoull(argv[1], nullptr, 10);
  for (int i = 2; i < argc; ++i) options.stores[static_cast<uint64_t>(i - 1)] = argv[i];
  const Status status = Run(options);
  if (!status.ok()) std::cerr << status.ToString() << "\n";
  return status.ok() ? 0 : 1;
}
