#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "faults/cluster/sim_cluster.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

// Comparing the replicas at the end of a run.

namespace orrery::faults {
namespace {

/// Of comparing one region. Many regions that check themselves often are never all at rest, but each is soon.
constexpr int kCompareTries = 10;

StateHash StateOf(const ChecksumResponse& answer) {
  return {.hash = answer.checksum, .pairs_hash = answer.pairs_checksum, .pairs = answer.pairs};
}

}  // namespace

void ClusterOperator::CompareReplicas(Duration patience, std::function<void(LawReport)> done) {
  cluster_.invariants().AtEnd();
  Enqueue([this, patience, done = std::move(done)](ClientHost& host) {
    const Instant give_up = host.runtime().clock.Now() + patience;
    LawReport report;
    bool settled = false;
    const Result<MembersResponse> members = host.admin().Members(host.DeadlineIn(patience));
    if (members.ok()) CheckMembersStand(*members);
    while (!settled && host.runtime().clock.Now() < give_up) {
      report = CompareOnce(host, &settled);
      if (!settled) host.PauseBeforeRetry();
    }
    done(settled ? report : LawReport::Undecided("the replicas did not settle: " + report.words));
  });
}

/// All at once: an idle region writes, too, and a checksum takes its time.
Result<ClusterOperator::Checksums> ClusterOperator::AskChecksums(ClientHost& host, RegionId region) {
  std::vector<std::pair<StoreId, Result<ChecksumResponse>>> asked;
  for (const StoreId store : cluster_.ReplicasOf(region))
    asked.emplace_back(store, Status(StatusCode::kUnavailable, "not asked yet"));
  if (asked.empty()) return Status(StatusCode::kUnavailable, "nobody has a replica yet");
  TaskGroup asking(host.runtime().domain, "checksums", static_cast<uint32_t>(asked.size()));
  for (auto& [store, answer] : asked) {
    asking.Spawn({"checksum", store.value()}, [&host, region, &target = store, &its_answer = answer] {
      its_answer = host.admin().ChecksumOf(target, region, host.DeadlineIn(seconds(5)));
    });
  }
  asking.JoinAll();
  Checksums answers;
  Status first_error;
  for (const auto& [store, answer] : asked) {
    if (answer.ok()) {
      answers.emplace_back(store, *answer);
    } else if (first_error.ok()) {
      first_error = answer.status();
    }
  }
  if (!first_error.ok()) return first_error;
  return answers;
}

LawReport ClusterOperator::CompareOnce(ClientHost& host, bool* settled) {
  std::vector<RegionId> regions{kFirstRegion};
  if (shape_.placement) {
    const Result<std::vector<KnownRegion>> known = host.kv().Regions("", "", host.DeadlineIn(seconds(5)));
    if (!known.ok()) return LawReport::Undecided(known.status().ToString());
    regions = {kPdRegion};
    for (const KnownRegion& each : *known) regions.push_back(each.region.id);
  }
  for (const RegionId region : regions) {
    *settled = false;
    LawReport report = CompareRegion(host, region, settled);
    for (int tries = 1; !*settled && tries < kCompareTries; ++tries) {
      host.PauseBeforeRetry();
      report = CompareRegion(host, region, settled);
    }
    if (!*settled || report.verdict != LawReport::Verdict::kHolds) return report;
  }
  return LawReport::Holds();
}

LawReport ClusterOperator::CompareRegion(ClientHost& host, RegionId region, bool* settled) {
  const Result<Checksums> asked = AskChecksums(host, region);
  if (!asked.ok()) return LawReport::Undecided(asked.status().ToString());
  const Checksums& answers = *asked;
  const auto led = std::find_if(answers.begin(), answers.end(),
                                [&](const auto& answer) { return answer.first == cluster_.oracle().LeaderOf(region); });
  const auto& [first_store, first] = led == answers.end() ? answers.front() : *led;
  for (const auto& [store, answer] : answers) {
    if (answer.applied != first.applied) {
      return LawReport::Undecided(fmt::format("region {}: store {} has applied {}, store {} {}", region.value(),
                                              first_store.value(), first.applied.value(), store.value(),
                                              answer.applied.value()));
    }
  }
  *settled = true;
  for (const auto& [store, answer] : answers) {
    if (answer.checksum != first.checksum) {
      return LawReport::Broken(
          "replica-divergence",
          fmt::format("region {} at index {}: store {} holds {} pairs (hash {:016x}), store {} {} pairs (hash {:016x})",
                      region.value(), first.applied.value(), first_store.value(), first.pairs, first.checksum,
                      store.value(), answer.pairs, answer.checksum),
          std::string(DivergenceKind(StateOf(answer), StateOf(first))));
    }
  }
  return LawReport::Holds();
}

}  // namespace orrery::faults
