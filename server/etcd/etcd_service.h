#pragma once

#include <vector>

#include "server/etcd/etcd_member.h"
#include "server/etcd/etcd_pages.h"
#include "server/etcd/etcd_watch_service.h"
#include "server/tikv/serve_in_order.h"

namespace orrery {

class AccessControl;

/// Serves etcd's KV, Lease, Watch and Maintenance services and its HTTP pages (docs/use/etcd.md). Every member of PD
/// serves them at each of its addresses. Owned by the node. No public function suspends.
class EtcdService {
 public:
  /// `access` is null where access control is off; else it outlives the service.
  EtcdService(const EtcdMember::Parts& parts, const AccessControl* access);

  /// It outlives the calls of `methods`.
  void AddMethods(GrpcMethods& methods);
  EtcdPages& pages() { return pages_; }
  /// Ends the watches, and the calls that wait for the first leader.
  void Stop();

 private:
  /// Adds a method whose request and response are the given fields of etcdcallpb's messages.
  template <class Request, class Response>
  void Add(GrpcMethods& methods, const char* path, Request* (etcdcallpb::Call::*request_of)(),
           Response* (etcdcallpb::Reply::*response_of)());
  etcdserverpb::StatusResponse Describe() const;
  bool AnswerAlarm(GrpcServerCall& client, const etcdserverpb::AlarmRequest& request) const;
  void AddSafePoint(const etcdserverpb::RangeRequest& request, etcdserverpb::RangeResponse& response) const;

  // These suspend.
  Result<etcdcallpb::Reply> Execute(const GrpcServerCall& client, etcdcallpb::Call& call);
  bool Renew(GrpcServerCall& client, const std::vector<etcdserverpb::LeaseKeepAliveRequest>& requests);
  Status LeaveCollectionToTidb(Deadline deadline) const;

  EtcdMember member_;
  const AccessControl* access_;
  EtcdWatchService watches_;
  EtcdPages pages_;
  CallFibers fibers_;
};

}  // namespace orrery
