#include <fmt/core.h>

#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "api/keys/key_text.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/current_regions.h"
#include "cli/ctl/placement_control.h"
#include "client/state_hashes.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

constexpr Duration kPause = milliseconds(100);
/// A region is looked at so often until its replicas give checksums of one position.
constexpr int kLooksMax = 20;

struct Replicas {
  std::map<std::pair<LogIndex, uint64_t>, uint32_t> states;  ///< By position and checksum: how many.
  uint64_t pairs = 0;

  bool AreEqual() const { return states.size() == 1; }
  /// At one position, and yet not the same.
  bool Differ() const {
    for (auto at = states.begin(); at != states.end(); ++at) {
      const auto next = std::next(at);
      if (next != states.end() && next->first.first == at->first.first) return true;
    }
    return false;
  }
};

/// A store that does not answer fails the comparison of its replicas. Suspends.
Result<RegionMap<Region>> ListRegions(const PdSession& session) {
  return ListCurrentRegions(session.session.runtime, session.pd, session.session.admin.rpc(), session.until());
}

/// The regions that are not among `compared`, by key. kUnavailable if some keys belong to no known region. Suspends.
Result<std::vector<Region>> RegionsLeft(const PdSession& session, const std::set<RegionId>& compared) {
  ORRERY_ASSIGN_OR_RETURN(const RegionMap<Region> regions, ListRegions(session));
  if (const std::optional<Bytes> gap = regions.FirstGap()) {
    return Status(StatusCode::kUnavailable, "no store names the region at " + BorderText(*gap) + "; try again");
  }
  std::vector<Region> left;
  regions.VisitFrom("", [&](const Region& region) {
    if (!compared.contains(region.id)) left.push_back(region);
    return true;
  });
  return left;
}

/// Hashes every replica of a region, all at once. Suspends.
Result<Replicas> Hash(const PdSession& session, const Region& region) {
  std::vector<StoreId> stores;
  for (const RegionMember& member : region.members) stores.push_back(member.life.store);
  ORRERY_ASSIGN_OR_RETURN(
      const std::vector<ChecksumResponse> answers,
      ChecksumReplicas(session.session.runtime, session.session.rpc, region.id, stores, session.until()));
  Replicas replicas;
  for (const ChecksumResponse& answer : answers) {
    ++replicas.states[{answer.applied, answer.checksum}];
    replicas.pairs = answer.pairs;
  }
  return replicas;
}

/// Looks again while replicas stand at different positions or are being moved. Suspends.
Result<Replicas> HashUntilSettled(const PdSession& session, Region region) {
  std::optional<Result<Replicas>> replicas;
  bool moved = false;
  int looks = 0;
  const auto look = [&]() -> NextTry {
    if (moved) {
      const Result<RegionMap<Region>> regions = ListRegions(session);
      if (!regions.ok()) return replicas.emplace(regions.status()).status();
      if (const Region* now = regions->Find(region.id)) region = *now;
    }
    const Result<Replicas>& found = replicas.emplace(Hash(session, region));
    // kUnavailable: among others, a new replica that still waits for its snapshot.
    moved = found.code() == StatusCode::kNotMember || found.code() == StatusCode::kUnavailable;
    const bool settled = found.ok() ? found->AreEqual() || found->Differ() : !moved;
    return settled || ++looks == kLooksMax ? Status::Ok() : NextTry::Later({StatusCode::kTimeout, "not settled"});
  };
  // The last result stands, whatever it is. A look that began just before the deadline would only time out.
  const Deadline last_look = Deadline::At(session.until().at() - kPause);
  Retry(session.session.runtime, Backoff::Every(kPause), last_look, look).IgnoreError();
  return *std::move(replicas);
}

/// In the order of comparison. It lists the regions until none is new, because a split takes keys from a region
/// without notice. Suspends.
Result<std::vector<std::pair<RegionId, Replicas>>> HashAll(const PdSession& session) {
  std::vector<std::pair<RegionId, Replicas>> all;
  std::set<RegionId> compared;
  StepDeadlines next_step(session.session, "comparing, regions done:");
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<Region> left, RegionsLeft(session, compared));
    if (left.empty()) return all;
    for (const Region& region : left) {
      next_step();
      const Result<Replicas> replicas = HashUntilSettled(session, region);
      ORRERY_RETURN_IF_ERROR(replicas.status().Wrap("region " + ToString(region.id)));
      all.emplace_back(region.id, *replicas);
      compared.insert(region.id);
    }
  }
}

}  // namespace

Status CompareRegions(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const auto all, HashAll(session));
  Table table({"region", "replicas", "pairs", "applied", "checksum"});
  nlohmann::json rows = nlohmann::json::array();
  Status verdict;
  for (const auto& [region, replicas] : all) {
    for (const auto& [state, count] : replicas.states) {
      const std::string checksum = fmt::format("{:016x}", state.second);
      table.Add(
          {ToString(region), std::to_string(count), std::to_string(replicas.pairs), ToString(state.first), checksum});
      rows.push_back({{"region", region.value()},
                      {"replicas", count},
                      {"pairs", replicas.pairs},
                      {"applied", state.first.value()},
                      {"checksum", checksum}});
    }
    const std::string name = "region " + ToString(region);
    if (replicas.Differ()) {
      verdict = Status(StatusCode::kConflict, "replicas of " + name + " differ as of one log position");
    } else if (!replicas.AreEqual() && verdict.ok()) {
      verdict = Status(StatusCode::kBusy, "replicas of " + name + " were at different log positions; try again");
    }
  }
  Print("{}", session.json() ? DumpJson(rows) + "\n" : table.ToString());
  return verdict;
}

}  // namespace orrery::cli
