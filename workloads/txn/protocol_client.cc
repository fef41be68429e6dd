#include "workloads/txn/protocol_client.h"

#include "client/transaction.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr size_t kBackgroundResolversMax = 16;

}  // namespace

ProtocolClient::ProtocolClient(WorkloadClient& client, Keyspace keyspace, Deadline deadline,
                               std::vector<RequestCopy>* copies)
    : client_(client),
      regions_(client.transactions->regions()),
      keyspace_(keyspace),
      deadline_(deadline),
      copies_(copies),
      resolver_(regions_, *client.pd, behind_, keyspace),
      behind_(client.runtime.domain, "protocol client", kBackgroundResolversMax) {}

Result<Timestamp> ProtocolClient::Now() {
  return client_.transactions->Now(deadline_);
}

NextTry ProtocolClient::AwaitLocks(const Result<bool>& cleared) {
  ORRERY_RETURN_IF_ERROR(cleared.status());
  const Status locked(StatusCode::kTimeout, "a key stayed locked");
  if (*cleared) return NextTry::Now(locked);
  client_.idle_until = std::max(client_.idle_until, client_.runtime.clock.Now());
  return NextTry::Later(locked);
}

}  // namespace orrery
