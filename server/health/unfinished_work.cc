#include "server/health/unfinished_work.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "api/fence.h"
#include "pd/gc.h"
#include "runtime/base/escape.h"

namespace orrery {
namespace {

/// With a very short retention, a follower or a feed that keeps up may hold the safe point for some seconds.
constexpr Duration kHoldNoticedAfter = seconds(5);
constexpr Duration kHoldForgottenAfter = hours(24);
/// A follower stores its changes at least every ten minutes, and reports every minute.
constexpr Duration kRestorableMomentOldAfter = minutes(15);

void CheckFences(const ClusterFindings& findings, std::vector<Problem>& problems) {
  std::map<uint64_t, std::string> jobs;
  for (const StoreFindings& store : findings.stores) {
    if (store.activity() == nullptr) continue;
    for (const Bytes& bytes : store.activity()->fences()) {
      Decoder decoder(bytes);
      if (const Result<Fence> fence = DecodeFence(decoder); fence.ok()) jobs[fence->job] = fence->ToString();
    }
  }
  for (const auto& [job, name] : jobs) {
    problems.push_back({Severity::kWarning, "closed_keys",
                        "an unfinished restore or import keeps keys closed to clients and backups: " + name,
                        fmt::format("if its command has ended, run it again to resume, or run `orrery restore --abort "
                                    "--job {:016x}`",
                                    job)});
  }
}

/// The safe point stops at the oldest hold, so a hold that it has reached keeps more than the retention does.
void CheckHolds(const GcOverview& gc, std::vector<Problem>& problems) {
  for (const ServiceOverview& hold : gc.services) {
    const milliseconds age(gc.now_ms - std::min(gc.now_ms, PhysicalMs(hold.safe_point)));
    if (hold.safe_point > gc.safe_point || age < kHoldNoticedAfter) continue;
    const std::string name = Printable(hold.service);
    const char* const check = hold.service == kGcWorker ? "a TiKV client manages the safe point; if it is retired"
                                                        : "check the backup, follower or feed that set it; if it is "
                                                          "not needed";
    problems.push_back({age < kHoldForgottenAfter ? Severity::kNotice : Severity::kWarning, "gc_held",
                        fmt::format("the hold {} keeps garbage collection {} s back", name, age / seconds(1)),
                        fmt::format("{}, run `ctl gc remove --service {}`", check, name)});
  }
}

void CheckFollower(const ServiceOverview& hold, uint64_t now_ms, std::vector<Problem>& problems) {
  const milliseconds age(now_ms - std::min(now_ms, PhysicalMs(hold.safe_point)));
  if (age < kRestorableMomentOldAfter) return;
  problems.push_back(
      {Severity::kWarning, "restorable_moment_old",
       fmt::format("the newest moment that `backup follow` has stored is {} minutes old", age / minutes(1)),
       fmt::format("check that it runs and can write to its location; if it is retired, run `ctl gc "
                   "remove --service {}`",
                   Printable(hold.service))});
}

void CheckGcBlockers(const ClusterFindings& findings, std::vector<Problem>& problems) {
  if (findings.gc_blockers.empty()) return;
  std::string places;
  for (const std::string& blocker : findings.gc_blockers) {
    // What follows the region may quote keys.
    places += (places.empty() ? "" : ", ") + EscapeLine(blocker.substr(0, blocker.find(':')));
  }
  problems.push_back({Severity::kWarning, "gc_blocked", "old locks block garbage collection: " + places,
                      "`ctl gc list` names the cause; see docs/operate/garbage-collection.md"});
}

void CheckKeyspaceDeletions(const ClusterFindings& findings, std::vector<Problem>& problems) {
  for (const KeyspaceDeletion& deletion : findings.keyspaces.deletions) {
    const std::string name = Printable(deletion.keyspace.name);
    if (deletion.is_stalled == 0) {
      problems.push_back({Severity::kNotice, "keyspace_deletion", "keyspace " + name + " is being deleted",
                          "wait: the cluster finishes the deletion by itself"});
      continue;
    }
    problems.push_back({Severity::kWarning, "keyspace_deletion",
                        "the deletion of keyspace " + name + " makes no progress",
                        "it goes on by itself once all of its regions have a leader and no restore keeps them closed"});
  }
}

}  // namespace

std::vector<Problem> DiagnoseUnfinishedWork(const ClusterFindings& findings) {
  std::vector<Problem> problems;
  CheckFences(findings, problems);
  if (findings.gc) CheckHolds(*findings.gc, problems);
  if (findings.gc && findings.follower) CheckFollower(*findings.follower, findings.gc->now_ms, problems);
  CheckGcBlockers(findings, problems);
  CheckKeyspaceDeletions(findings, problems);
  return problems;
}

}  // namespace orrery
