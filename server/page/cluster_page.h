#pragma once

#include <optional>

#include "api/protocol/http/http_message.h"
#include "runtime/fiber/mutex.h"
#include "server/page/cluster_survey.h"

namespace orrery {

/// The read-only page about the whole cluster:
///
///   /ui, /ui/*.css, /ui/*.js   the files of server/web/cluster, which hold no data
///   /ui/cluster                problems, stores, operators, hot keys and slow requests: JSON
///   /ui/history                the last hour of each store: JSON
///   /ui/regions                all regions: JSON. Needed again only when /ui/cluster has another "regions_version"
///   /ui/locate?kind=raw&number=0&key=HEX   the region of a key, in the keyspace or Redis database `number`: JSON
///
/// All requests share one survey, which runs only on demand. Owned by the node.
class ClusterPage {
 public:
  /// For so long after a survey has ended, no other begins.
  static constexpr Duration kFreshFor = seconds(2);
  /// While a survey runs, other requests get the previous one up to this age, so that they do not occupy connections.
  static constexpr Duration kUsableFor = seconds(10);

  /// `needs_certificate`: data is only for clients that have presented one. Users' rights are checked by RefusePage.
  ClusterPage(const ClusterSurvey::Parts& parts, bool needs_certificate)
      : runtime_(parts.runtime), rpc_(parts.rpc), needs_certificate_(needs_certificate), survey_(parts) {}

  /// nullopt for other paths. Suspends, for up to five times ClusterSurvey::kPatience.
  std::optional<HttpResponse> Answer(const HttpRequest& request);

 private:
  std::optional<HttpResponse> Route(const HttpRequest& request);
  bool IsYoungerThan(Duration age) const;
  void Refresh();
  Bytes History();
  HttpResponse Locate(std::string_view query);

  Runtime& runtime_;
  RpcClient& rpc_;
  const bool needs_certificate_;
  ClusterSurvey survey_;
  Mutex surveying_;
  std::optional<Instant> surveyed_at_;
  Bytes cluster_json_;
  Bytes regions_json_ = "[]";
  uint64_t regions_version_ = 0;
  std::optional<Instant> regions_at_;  ///< Of those in `regions_json_`.
};

}  // namespace orrery
