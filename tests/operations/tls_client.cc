// For tls_test.py: writes, reads and follows a key through Orrery::client, and prints the outcome.
//
//   orrery_tls_client CLUSTER_ID ADDRESS_OF_STORE_1 TIMEOUT_SECONDS CA CERTIFICATE KEY

#include <cstdlib>
#include <iostream>

#include "client/blocking/cluster_client.h"

namespace {

using orrery::ClusterClient;

orrery::Status WriteAndRead(const orrery::ClusterClientOptions& options) {
  ORRERY_ASSIGN_OR_RETURN(const ClusterClient client, ClusterClient::Open(options));
  ORRERY_ASSIGN_OR_RETURN(ClusterClient::Feed feed, client.Watch({.prefix = "library"}));
  ORRERY_RETURN_IF_ERROR(
      client.Atomically([](ClusterClient::Transaction& txn) { return txn.Put("library", "linked"); }));
  ORRERY_ASSIGN_OR_RETURN(ClusterClient::Transaction txn, client.Begin());
  ORRERY_ASSIGN_OR_RETURN(const auto value, txn.Get("library"));
  std::cout << value.value_or("absent") << "\n";
  orrery::ClusterChanges fed;
  while (fed.changes.empty()) {
    ORRERY_ASSIGN_OR_RETURN(fed, feed.Next());
  }
  for (const orrery::ClusterChange& change : fed.changes) std::cout << change.key << "=" << change.value << "\n";
  return orrery::Status::Ok();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 7) return 2;
  const orrery::Status status = WriteAndRead({.cluster_id = std::strtoull(argv[1], nullptr, 10),
                                              .stores = {{1, argv[2]}},
                                              .timeout = std::chrono::seconds(std::strtol(argv[3], nullptr, 10)),
                                              .tls_ca = argv[4],
                                              .tls_certificate = argv[5],
                                              .tls_key = argv[6]});
  if (!status.ok()) std::cerr << status.ToString() << "\n";
  return status.ok() ? 0 : 1;
}
