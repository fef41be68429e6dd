#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "api/proto/etcdserverpb.pb.h"
#include "workloads/etcd/etcd_ledger.h"

namespace orrery {

/// A reference model that computes etcd's response to one request in a given state. It shares no code with the server,
/// and leaves out all headers. Nothing here suspends.
struct EtcdModel {
  /// The words of the refusal for a compacted revision.
  static constexpr const char* kCompacted = "has been compacted";

  /// Each changes the state as the request does, unless it adds to `refusals`. Then the state is unspecified.
  etcdserverpb::RangeResponse Apply(const etcdserverpb::RangeRequest& request);
  etcdserverpb::PutResponse Apply(const etcdserverpb::PutRequest& request);
  etcdserverpb::DeleteRangeResponse Apply(const etcdserverpb::DeleteRangeRequest& request);
  etcdserverpb::TxnResponse Apply(const etcdserverpb::TxnRequest& request);
  etcdserverpb::LeaseRevokeResponse Apply(const etcdserverpb::LeaseRevokeRequest& request);
  /// If the request names no id, neither does the response, and no lease is added.
  etcdserverpb::LeaseGrantResponse Apply(const etcdserverpb::LeaseGrantRequest& request);
  etcdserverpb::LeaseKeepAliveResponse Apply(const etcdserverpb::LeaseKeepAliveRequest& request) const;
  /// With all of its TTL left.
  etcdserverpb::LeaseTimeToLiveResponse Apply(const etcdserverpb::LeaseTimeToLiveRequest& request) const;

  EtcdLedger::Keys keys = {};
  std::map<int64_t, int64_t> leases = {};  ///< TTLs in seconds by id.
  /// Requires: it has every revision that a request names, from 2 up to `revision`.
  const std::map<int64_t, EtcdLedger::Keys>* history = nullptr;
  int64_t revision = 1;  ///< That of `keys`.
  int64_t compacted = 0;

  bool has_changed_keys = false;
  /// The request must be refused, with a text that contains one of these.
  std::set<std::string> refusals = {};
};

}  // namespace orrery
