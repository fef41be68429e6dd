#pragma once

#include "api/protocol/http/http_message.h"
#include "runtime/base/time.h"
#include "server/node_metrics.h"
#include "server/store_config.h"

namespace orrery {

class CatchUpWatch;
class ClusterPage;
class Metrics;
class Readiness;

/// What a process shows of itself over HTTP, for people, load balancers and Prometheus:
///
///   /health   200 while it serves, 503 while it stops
///   /ready    200 while clients can be served here, else 503 with the reason
///   /caught-up   as /ready, but 200 only once its replicas have caught up: for rolling updates
///   /status   who it is, what it holds and leads, and the placement driver where it is led: JSON
///   /metrics  all that it counts
///   /config   the settings in force, derived ones too: JSON
///   /debug/pprof/profile?seconds=N   a CPU profile
///   /debug/pprof/heap                a heap profile
///   /ui       the whole cluster, for a browser: see ClusterPage
///
/// Only /ready and /caught-up need a quorum; they, the profile and /ui suspend. Owned by the node.
class StatusPages {
 public:
  struct Parts {
    const StoreConfig& config;
    const NodeParts& node;
    const Metrics& metrics;
    Readiness& readiness;
    CatchUpWatch& catch_up;
    ClusterPage& cluster_page;
    const bool& stopping;
  };

  explicit StatusPages(const Parts& parts) : parts_(parts) {}

  HttpResponse Answer(const HttpRequest& request) const;

 private:
  HttpResponse Page(const std::string& path) const;
  std::string ReadinessProblem() const;
  Bytes Status() const;
  Bytes Config() const;
  HttpResponse Profile(const std::string& query) const;

  Parts parts_;
};

}  // namespace orrery
