#include "server/offline/recovery/make_plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "raft/region/peer_id.h"
#include "server/offline/recovery/coverage.h"
#include "server/offline/recovery/files.h"
#include "server/offline/recovery/pd_founding.h"
#include "server/offline/recovery/plan_invariants.h"

namespace orrery::recovery {
namespace {

/// The lost members of the placement driver may have issued more than any survivor has seen. A larger margin of time
/// would expire TTLs early.
constexpr uint64_t kIdMargin = 100'000;
constexpr uint64_t kTimeMarginMs = 60'000;

/// Requires: sorted by store.
Status CheckSurveys(const std::vector<Survey>& surveys, const PlanOptions& options) {
  if (surveys.empty()) return Status(StatusCode::kInvalidArgument, "a plan needs the survey of at least one store");
  const Survey* previous = nullptr;
  for (const Survey& survey : surveys) {
    const uint64_t store = survey.store.store.value();
    if (previous != nullptr && survey.cluster != previous->cluster) {
      return Status(StatusCode::kWrongTarget,
                    fmt::format("store {} belongs to cluster {}, but store {} to cluster {}", store,
                                survey.cluster.value(), previous->store.store.value(), previous->cluster.value()));
    }
    if (previous != nullptr && survey.store.store == previous->store.store) {
      return Status(StatusCode::kInvalidArgument, fmt::format("there are two surveys of store {}", store));
    }
    if (options.lost.contains(survey.store.store)) {
      return Status(StatusCode::kInvalidArgument, fmt::format("store {} has a survey, but is named as lost", store));
    }
    previous = &survey;
  }
  return Status::Ok();
}

/// A survivor that is left out could hold the only copy of acknowledged writes, and could never join again.
Status CheckNobodyIsLeftOut(std::span<const Survey> surveys, const Census& census, const PdState& pd,
                            const PlanOptions& options) {
  std::set<StoreId> missing;
  for (const auto& [id, group] : census.groups()) {
    for (const Configuration* configuration : group.configurations) {
      for (const GroupMember& member : configuration->members) missing.insert(member.life.store);
    }
  }
  for (const Survey& survey : surveys) {
    missing.insert(survey.known_drivers.begin(), survey.known_drivers.end());
    for (const KnownAddress& known : survey.known_addresses) missing.insert(known.store);
  }
  for (const auto& [id, store] : pd.stores()) {
    missing.insert(id);
    if (store.state == StoreState::kTombstone) missing.erase(id);
  }
  for (const Survey& survey : surveys) missing.erase(survey.store.store);
  std::vector<uint64_t> ids;
  for (const StoreId store : missing) {
    if (!options.lost.contains(store)) ids.push_back(store.value());
  }
  if (ids.empty()) return Status::Ok();
  return Status(StatusCode::kConflict, fmt::format("no survey of store{} {}: give the survey of every surviving store, "
                                                   "and name those that are permanently lost with --lost",
                                                   ids.size() == 1 ? "" : "s", fmt::join(ids, ", ")));
}

/// Without a placement driver there is one region, which holds every key.
bool IsStatic(const Census& census) {
  const auto first = census.groups().find(kFirstRawRegion);
  return census.groups().size() == 1 && first != census.groups().end() &&
         first->second.copies.front().replica->applied.end.empty();
}

class Planner {
 public:
  Planner(std::span<const Survey> surveys, const Census& census, const PdState& pd, const PlanOptions& options)
      : surveys_(surveys), census_(census), pd_(pd), options_(options), is_static_(IsStatic(census)) {}

  Result<Plan> Run() {
    plan_.old_cluster = surveys_.front().cluster;
    plan_.lost.assign(options_.lost.begin(), options_.lost.end());
    ORRERY_RETURN_IF_ERROR(RaiseLimits());
    ORRERY_ASSIGN_OR_RETURN(const std::vector<Stretch> stretches, CoverKeys(census_));
    for (const Stretch& stretch : stretches) ORRERY_RETURN_IF_ERROR(Place(stretch));
    if (LossRanges(plan_).empty() && (is_static_ || census_.IsComplete(kPdRegion))) {
      return Status(StatusCode::kAlreadyExists,
                    "no majority is lost, so there is nothing to recover: start the surviving stores, and replace the "
                    "lost ones");
    }
    AssignReplicas();
    if (!is_static_) FoundPd(surveys_, census_, pd_, plan_);
    plan_.new_cluster = NewClusterIdOf(plan_);
    AssertInvariants(plan_, surveys_, census_);
    return plan_;
  }

 private:
  Status RaiseLimits() {
    uint64_t id = kFirstFreeId;
    uint64_t time_ms = 0;
    for (const Survey& survey : surveys_) {
      ORRERY_ASSIGN_OR_RETURN(const PdState pd, PdStateOf(survey.pd_rows));
      id = std::max({id, survey.maxima.region_id, pd.ids_below()});
      time_ms = std::max({time_ms, survey.maxima.time_ms, pd.timestamps_below_ms()});
      version_ = std::max(version_, survey.maxima.region_version + 1);
      for (const auto& [known, region] : pd.regions().by_id()) version_ = std::max(version_, region.epoch.version + 1);
      plan_.safe_point = std::max({plan_.safe_point, survey.maxima.safe_point, pd.gc_safe_point()});
      plan_.removal_point = std::max(plan_.removal_point, survey.maxima.removal_point);
    }
    plan_.first_id = id + kIdMargin;
    plan_.first_time_ms = time_ms + kTimeMarginMs;
    return Status::Ok();
  }

  Status Place(const Stretch& stretch) {
    if (const Region* intact = stretch.complete ? census_.Intact(stretch.part->id) : nullptr) {
      if (intact->begin != stretch.begin || intact->end != stretch.end) {
        return Status(StatusCode::kConflict, "the surveys disagree about the keys of " + ToString(*intact));
      }
      plan_.kept.push_back(*intact);
      return Status::Ok();
    }
    // A store without a placement driver knows its only region by its id.
    Piece piece{.region = {.id = is_static_ ? kFirstRawRegion : RegionId(plan_.first_id++),
                           .epoch = {.version = version_, .conf_version = 1},
                           .begin = stretch.begin,
                           .end = stretch.end},
                .complete = stretch.complete};
    const Survey* holder = stretch.copy.survey;
    if (const Replica* replica = stretch.copy.replica) {
      piece.source = replica->applied.id;
      piece.last_index = replica->last_index;
      for (const GroupMember& member : replica->configurations.front().members) {
        if (is_static_ && member.peer == replica->self) piece.address = member.address;
      }
    } else {
      ORRERY_ASSIGN_OR_RETURN(holder, HolderOfEmptyRegion());
    }
    piece.region.members = {{.peer = MakePeerId(LogIndex(), 1), .life = holder->store}};
    plan_.pieces.push_back(std::move(piece));
    return Status::Ok();
  }

  /// Not a process that holds only the placement driver, whose regions nobody would report.
  Result<const Survey*> HolderOfEmptyRegion() const {
    const auto holder = std::ranges::find_if(surveys_, [this](const Survey& survey) {
      const auto record = pd_.stores().find(survey.store.store);
      if (record != pd_.stores().end()) return record->second.state != StoreState::kTombstone;
      return survey.maxima.region_id > kPdRegion.value() || !survey.known_drivers.empty();
    });
    if (holder == surveys_.end()) {
      return Status(StatusCode::kConflict, StatusReason::kNoSurvivingData,
                    "no surviving store has ever held data of this cluster: create a new one");
    }
    if (options_.allow_empty) return &*holder;
    return Status(StatusCode::kConflict,
                  "some keys have no copy on any surviving store. With --allow-empty the plan lists these ranges and "
                  "creates them empty");
  }

  void AssignReplicas() {
    std::set<RegionId> kept;
    for (const Region& region : plan_.kept) kept.insert(region.id);
    std::set<RegionId> retired;
    for (const Survey& survey : surveys_) {
      Survivor& survivor = plan_.survivors.emplace_back(Survivor{.store = survey.store, .digest = survey.digest});
      for (const Replica& replica : survey.replicas) {
        const RegionId id = replica.applied.id;
        if (kept.contains(id) && census_.IsMember(replica)) survivor.stays.push_back(id);
        if (id == kPdRegion || is_static_) continue;
        retired.insert(id);
        for (const Region& part : replica.parts) retired.insert(part.id);
      }
      std::ranges::sort(survivor.stays);
    }
    std::ranges::set_difference(retired, kept, std::back_inserter(plan_.retired));
  }

  const std::span<const Survey> surveys_;
  const Census& census_;
  const PdState& pd_;
  const PlanOptions& options_;
  const bool is_static_;
  uint64_t version_ = 1;  ///< Of all pieces.
  Plan plan_;
};

}  // namespace

Result<Plan> MakePlan(std::vector<Survey> surveys, const PlanOptions& options) {
  std::ranges::stable_sort(surveys, {}, [](const Survey& survey) { return survey.store.store; });
  ORRERY_RETURN_IF_ERROR(CheckSurveys(surveys, options));
  const Census census(surveys);
  const Survey* best = BestPdSurvey(census);
  ORRERY_ASSIGN_OR_RETURN(const PdState pd, PdStateOf(best == nullptr ? PdRows() : best->pd_rows));
  ORRERY_RETURN_IF_ERROR(CheckNobodyIsLeftOut(surveys, census, pd, options));
  return Planner(surveys, census, pd, options).Run();
}

}  // namespace orrery::recovery
