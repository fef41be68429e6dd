#include "server/health/catch_up_watch.h"

#include <tuple>

#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/runtime.h"
#include "server/health/catch_up.h"
#include "server/health/machines.h"

namespace orrery {
namespace {

/// Probes commonly give up after a second, and /ready has had a part of it.
constexpr Duration kCatchUpAnswerWithin = milliseconds(500);
constexpr Duration kCatchUpSurveyPause = milliseconds(500);

}  // namespace

CatchUpWatch::CatchUpWatch(const ClusterSurvey::Parts& parts) : runtime_(parts.runtime), survey_(parts) {
  ORRERY_ASSERT(parts.store != nullptr);
}

std::string CatchUpWatch::Problem() {
  if (problem_.empty()) return problem_;
  if (!is_surveying_ && runtime_.clock.Now() >= next_survey_) {
    is_surveying_ = true;
    task_ = runtime_.domain.Spawn("catch-up survey", [this] {
      survey_.Run();
      const ClusterFindings& findings = survey_.findings();
      for (const StoreId store : WithItsShards(findings, findings.self)) {
        problem_ = WhyNotCaughtUp(findings, store);
        if (!problem_.empty()) break;
      }
      if (!problem_.empty()) ORRERY_PROBE(runtime_.probes, "server.catch_up.not_yet");
      next_survey_ = runtime_.clock.Now() + kCatchUpSurveyPause;
      is_surveying_ = false;
      surveyed_.NotifyAll();
    });
  }
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kCatchUpAnswerWithin);
  std::ignore = surveyed_.AwaitUntil(deadline, [this] { return !is_surveying_; });
  return problem_;
}

}  // namespace orrery
