#include "server/store/version_gate.h"

#include <fmt/core.h>

#include "client/inspect.h"
#include "raft/region/store/store.h"
#include "runtime/address_book.h"
#include "runtime/base/assert.h"
#include "runtime/base/counted.h"
#include "runtime/base/probe.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "storage/store_directory.h"

namespace orrery {

static_assert(kStoreFormatMax == kClusterVersion, "a directory's format is the version that it is prepared for");

Incarnation VersionGate::incarnation() const {
  return directory_.ident().incarnation;
}

uint32_t VersionGate::prepared_version() const {
  return directory_.ident().format;
}

bool VersionGate::knows_version() const {
  return is_registered_ || !store_.peers().empty();
}

Status VersionGate::Require(Feature feature, std::string_view action) const {
  if (Has(prepared_version(), feature)) return Status::Ok();
  if (!knows_version()) return {StatusCode::kNotMember, "this store has not joined the cluster yet"};
  return {StatusCode::kVersionMismatch,
          fmt::format("{} needs cluster version {}: see `orrery ctl upgrade`", action, FirstVersionWith(feature))};
}

Status VersionGate::Prepare(uint32_t version) {
  const MutexLock lock(preparing_);
  if (version <= prepared_version()) return Status::Ok();
  if (changes_ > 0) return Status(StatusCode::kBusy, "a membership change is in progress");
  ORRERY_PROBE(runtime_.probes, "server.version.preparing");
  ORRERY_RETURN_IF_ERROR(directory_.RaiseFormat(version));
  ORRERY_ASSERT(prepared_version() == version);
  ORRERY_ASSERT(changes_ == 0);  // A store could join without being prepared.
  ORRERY_LOG(runtime_.log, LogLevel::kInfo, "node", "prepared for cluster version {}", version);
  return Status::Ok();
}

Status VersionGate::ChangeMembers(RegionId region, const MembershipWish& wish, Deadline deadline) {
  if (preparing_.locked()) return Status(StatusCode::kBusy, "the cluster version is being raised");
  const Counted count(changes_);
  for (const PeerAddress& joiner : wish.add) {
    const Peer* peer = store_.Find(region);
    if (prepared_version() == kFirstClusterVersion || peer == nullptr || !peer->is_leader()) break;
    const RegionMember* member = peer->region().MemberOn(joiner.life.store);
    if (member != nullptr && member->life == joiner.life) continue;
    if (!joiner.address.empty()) runtime_.addresses.AddFallback(NodeIdOf(joiner.life.store), joiner.address);
    const Status prepared = PrepareVersion(runtime_, rpc_, joiner.life, prepared_version(), deadline);
    if (prepared.code() == StatusCode::kVersionMismatch) return prepared;
    if (!prepared.ok()) return Status(StatusCode::kUnavailable, std::string(prepared.message()));
    ORRERY_PROBE(runtime_.probes, "server.version.joiner_prepared");
  }
  return orrery::ChangeMembers(store_, region, wish, deadline);
}

}  // namespace orrery
