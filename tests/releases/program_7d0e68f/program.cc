// Written against the installed headers of release 0.4.0. It uses what that release changed for clients: a cluster
// whose ids were assigned by joining, and cursors that name a history. It must compile and run unchanged with every
// later release.
//
//   program resume CURSOR_FILE   prints the changes of orders/ from that cursor up to the key orders/last
//   program move KEY             moves the value of KEY to orders/last in a transaction, and prints it
//
// The file client.txt has the cluster's id, and then the id and the address of each store.

#include <orrery/assert.h>
#include <orrery/cluster_client.h>
#include <orrery/status.h>

#include <fstream>
#include <iostream>

namespace {

using namespace std::chrono_literals;
using orrery::ClusterChange;
using orrery::ClusterChanges;
using orrery::ClusterClient;
using orrery::Status;

Status Resume(const ClusterClient& client, const std::string& cursor_file) {
  orrery::ClusterWatchOptions options{.prefix = "orders/"};
  ORRERY_ASSERT(std::ifstream(cursor_file) >> options.cursor);
  ORRERY_ASSIGN_OR_RETURN(ClusterClient::Feed feed, client.Watch(options));
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const ClusterChanges next, feed.Next());
    for (const ClusterChange& change : next.changes) {
      ORRERY_ASSERT(change.kind != ClusterChange::Kind::kReset);
      std::cout << (change.kind == ClusterChange::Kind::kPut ? "put " : "delete ") << change.key << ' ' << change.value
                << ' ' << change.commit << '\n';
      if (change.key == "orders/last") return Status::Ok();
    }
  }
}

Status Move(const ClusterClient& client, const std::string& key) {
  std::string value;
  ORRERY_RETURN_IF_ERROR(client.Atomically([&](ClusterClient::Transaction& transaction) -> Status {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<std::string> found, transaction.GetForUpdate(key));
    value = found.value();
    ORRERY_RETURN_IF_ERROR(transaction.Delete(key));
    return transaction.Put("orders/last", value);
  }));
  std::cout << value << '\n';
  return Status::Ok();
}

}  // namespace

int main(int argc, char** argv) {
  ORRERY_ASSERT(argc == 3);
  orrery::ClusterClientOptions options{.timeout = 90s};
  std::ifstream file("client.txt");
  ORRERY_ASSERT(file >> options.cluster_id);
  for (uint64_t store = 0; file >> store;) file >> options.stores[store];

  const std::map<std::string, Status (*)(const ClusterClient&, const std::string&)> modes = {{"resume", Resume},
                                                                                             {"move", Move}};
  const Status status = modes.at(argv[1])(ClusterClient::Open(options).value(), argv[2]);
  if (!status.ok()) std::cout << status.message() << '\n';
  return static_cast<int>(status.code());
}
