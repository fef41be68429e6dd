#pragma once

#include <string_view>

#include "api/protocol/http/http_message.h"
#include "runtime/fiber/mutex.h"

namespace orrery {

class EtcdMember;

/// Clients look at it to learn what they may ask. It is the first release whose progress notifications never overtake
/// events, so some clients send no progress requests to earlier ones.
inline constexpr char kLikeEtcd[] = "3.4.31";

/// Answers etcd's HTTP pages: /version, /health, /livez and /readyz (docs/use/etcd.md). Owned by EtcdService.
class EtcdPages {
 public:
  /// `member` must outlive it.
  explicit EtcdPages(EtcdMember& member) : member_(member) {}

  /// Whether `path` is one of these pages. Does not suspend.
  static bool Has(std::string_view path);
  /// Suspends for up to two seconds if the page needs a linearizable read. Requires: Has(request.path).
  HttpResponse Answer(const HttpRequest& request);

 private:
  HttpResponse RunChecks(const HttpRequest& request);
  bool ReadsLinearizably();

  EtcdMember& member_;
  /// Anybody may ask for these pages, so they take at most one place in the leader's queue at a time.
  Mutex reading_;
};

}  // namespace orrery
