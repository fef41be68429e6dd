#include "client/backup/create.h"

#include "client/backup/etcd_keys.h"
#include "client/backup/find_history.h"
#include "client/backup/raw_cut.h"
#include "client/feed/version_hold.h"
#include "client/history_witness.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"

namespace orrery::backup {
namespace {

/// States that one call tries before it gives up.
constexpr int kStatesMax = 5;
constexpr int kRenewalsPerHold = 4;
constexpr TunableDuration kHoldChangeTimeout("timeout.backup.hold_change", seconds(2), milliseconds(1));

/// Fails with kConflict if a restore or an import has closed keys of `scope`. `borders` is that of ListFences.
Status CheckNoRestore(Cluster& cluster, const std::vector<KeySpan>& scope, std::vector<Bytes>* borders = nullptr) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Fence> fences, cluster.ListFences(scope, borders));
  if (fences.empty()) return Status::Ok();
  return {StatusCode::kConflict, "keys are closed by " + fences.front().ToString() + ": finish or abort it first"};
}

class ClusterBackup final : public RowSource {
 public:
  ClusterBackup(Cluster& cluster, Copier& copier, const CreateOptions& options, std::vector<Bytes> borders,
                const Moment& present)
      : cluster_(cluster),
        runtime_(cluster.runtime()),
        copier_(copier),
        draft_(copier.draft()),
        options_(options),
        borders_(std::move(borders)),
        witness_(cluster.pd(), present),
        is_saved_(copier.resumed()) {}

  Result<Manifest> Run() {
    const Status copied = CopyWhileHolding();
    if (!copied.ok()) {
      // The cause counts, not whether the progress could be saved as well.
      // Attempts that copy nothing must not prolong the state, or they would hold garbage collection back for ever.
      if (has_state_ && copier_.has_progressed()) is_saved_ |= copier_.Save().ok();
      // No later call can resume it, and each would add a hold of its own.
      if (!is_saved_) Release();
      return copied;
    }
    ORRERY_ASSIGN_OR_RETURN(Manifest manifest, copier_.Finish(read_by_ms_));
    Release();
    return manifest;
  }

  Result<Page> Read(const KeySpan& range, size_t bytes_max) override {
    const bool is_pinned = IsRawRange(range) && !draft_.raw_per_key;
    ORRERY_ASSIGN_OR_RETURN(Page page, is_pinned ? ReadPinned(cluster_, draft_.pins, range, bytes_max)
                                                 : cluster_.Read(range, bytes_max, draft_.at));
    ORRERY_RETURN_IF_ERROR(witness_.Glance(runtime_.clock, cluster_.Soon()));
    draft_.era = witness_.seen().era;
    return page;
  }

  Result<Page> ReadDifference(const Segment& segment, const KeySpan& range, size_t bytes_max) override {
    // The deletion of a keyspace need not leave any mark in its regions.
    const Keyspace keyspace = KeyspaceOfRow(segment.range.begin);
    const bool is_alive = KeyspaceOfRow(segment.last_key) == keyspace && draft_.keyspaces.contains(keyspace.id);
    if (IsRawRange(range) || !is_alive || !follows_parent_ || draft_.at < copier_.parent().at) return Page();
    ORRERY_ASSIGN_OR_RETURN(Page page, cluster_.Read(range, bytes_max, draft_.at, 0, copier_.parent().at));
    ORRERY_RETURN_IF_ERROR(witness_.Glance(runtime_.clock, cluster_.Soon()));
    draft_.era = witness_.seen().era;
    return page;
  }

 private:
  Status CopyWhileHolding() {
    // A cluster with eras also marks its range deletions.
    if (const Manifest& parent = copier_.parent();
        parent.era != 0 && parent.source == draft_.source && cluster_.pd() != nullptr) {
      follows_parent_ = CheckMoment(*cluster_.pd(), {.at = parent.at, .era = parent.era}, cluster_.Soon()).ok();
    }
    // Whoever runs the command a day later wants the data of that day.
    const uint64_t hold_ms = static_cast<uint64_t>(options_.hold / milliseconds(1));
    if (copier_.resumed() && WallMs(runtime_) < draft_.saved_ms + hold_ms) {
      ORRERY_ASSIGN_OR_RETURN(has_state_, IsStateHeld());
    }
    if (copier_.resumed()) {
      Notice("resuming backup " + draft_.id + (has_state_ ? "" : ", with the cluster's present state"));
    }
    const Task keeper = runtime_.domain.Spawn("backup: keeper", [this] { Keep(); });
    for (int states = 1;; ++states) {
      if (!has_state_) ORRERY_RETURN_IF_ERROR(TakeState());
      const Status copied = CopyScope();
      if (copied.code() != StatusCode::kCompacted) return copied;
      ORRERY_PROBE(runtime_.probes, "backup.state_lost");
      if (states == kStatesMax) return {StatusCode::kUnavailable, std::string(copied.message())};
      has_state_ = false;
      ORRERY_RETURN_IF_ERROR(witness_.Confirm(cluster_.Soon()));  // A state of another history needs another backup.
      Notice(std::string(copied.message()) + ": going on with the cluster's present state");
    }
  }

  Status TakeState() {
    ReleasePins();
    Timestamp at;
    if (cluster_.pd() != nullptr) {
      ORRERY_ASSIGN_OR_RETURN(at, HoldPresentVersions());
    }
    RawCut cut{.id = 0, .at = at, .pins = {}};
    if (!draft_.raw_per_key) {
      ORRERY_ASSIGN_OR_RETURN(cut, TakeRawCut(cluster_, draft_.scope, borders_, options_.hold));
    }
    // The cut may have outlasted the hold. A read notices if that has cost any versions.
    HoldVersions(cut.at, options_.hold, Deadline::After(runtime_.clock.Now(), kHoldChangeTimeout.Get())).IgnoreError();
    if (const Status described = DescribeState(cut); !described.ok()) {
      HoldPins(cluster_, cut.id, cut.pins, Duration());
      return described;
    }
    has_state_ = true;
    ORRERY_RETURN_IF_ERROR(copier_.Save());
    is_saved_ = true;
    return Status::Ok();
  }

  /// Writes the cut into the draft, with the keyspaces and users that belong to it. An error leaves the draft as it is.
  Status DescribeState(const RawCut& cut) {
    // A restore that has begun by now may give its rows an earlier timestamp, and add its users only at its end.
    ORRERY_RETURN_IF_ERROR(CheckNoRestore(cluster_, draft_.scope));
    ORRERY_ASSIGN_OR_RETURN(const KeyspaceLives keyspaces, cluster_.KeyspaceLivesSince(Timestamp(UINT64_MAX)));
    ORRERY_ASSIGN_OR_RETURN(auto deleted_keyspaces, cluster_.DeletedKeyspaces());
    ORRERY_ASSIGN_OR_RETURN(Bytes access, options_.with_access ? cluster_.ExportAccess() : Bytes());
    std::map<Bytes, Bytes> etcd_keys;
    if (options_.with_access) {
      ORRERY_ASSIGN_OR_RETURN(etcd_keys, ExportEtcdKeys(cluster_));
    }
    ORRERY_RETURN_IF_ERROR(witness_.Confirm(cluster_.Soon()));
    copier_.Restart();
    draft_.era = witness_.seen().era;
    draft_.etcd_keys = std::move(etcd_keys);
    draft_.access = std::move(access);
    draft_.at = cut.at;
    draft_.taken_ms = cut.at == Timestamp() ? WallMs(runtime_) : PhysicalMs(cut.at);
    draft_.cut = cut.id;
    draft_.pins = cut.pins;
    // A backup of one keyspace keeps its name, so that CheckKeyspaces notices a deletion.
    if (!draft_.IsPartial()) draft_.keyspaces.clear();
    for (const KeyspaceLife& life : keyspaces.lives) {
      if (IsInScope(Keyspace{life.id})) draft_.keyspaces[life.id] = life.name;
    }
    draft_.keyspaces_below = draft_.era == 0 ? 0 : keyspaces.numbers_below;
    draft_.deleted_keyspaces = std::move(deleted_keyspaces);
    return Status::Ok();
  }

  /// A deletion erases versions too, so a keyspace that was deleted meanwhile may be in the backup only in part. It
  /// loses its name, and no restore takes its rows.
  Status CheckKeyspaces() {
    std::map<uint32_t, std::string> names = draft_.keyspaces;
    // Raw keys that are read one by one may be of a keyspace that was created meanwhile.
    if (draft_.raw_per_key && !draft_.IsPartial()) {
      ORRERY_ASSIGN_OR_RETURN(auto present, cluster_.Keyspaces());
      names.merge(present);
    }
    const std::map<uint32_t, std::string> seen = names;
    ORRERY_RETURN_IF_ERROR(cluster_.DropDeletedKeyspaces(names));
    ORRERY_ASSIGN_OR_RETURN(auto deleted, cluster_.DeletedKeyspaces());
    for (const auto& [id, name] : seen) {
      if (names.contains(id)) continue;
      if (deleted) deleted->insert(id);  // PD does not know of a deletion that release 0.4.0 has only begun.
      ORRERY_PROBE(runtime_.probes, "backup.keyspace_deleted");
      if (names.empty()) return {StatusCode::kNotFound, "keyspace " + Printable(name) + " is being deleted"};
      Notice("keyspace " + Printable(name) + " is being deleted, so the backup leaves it out");
    }
    draft_.keyspaces = std::move(names);
    draft_.deleted_keyspaces = std::move(deleted);
    return Status::Ok();
  }

  bool IsInScope(Keyspace keyspace) const {
    const KeySpan raw = ScopeOf(keyspace, false).front();
    return std::any_of(draft_.scope.begin(), draft_.scope.end(),
                       [&raw](const KeySpan& range) { return range.Overlaps(raw.begin, raw.end); });
  }

  Result<Timestamp> HoldPresentVersions() {
    for (int attempts = 1;; ++attempts) {
      ORRERY_ASSIGN_OR_RETURN(const Timestamp now, cluster_.Now());
      const Status held = HoldVersions(now, options_.hold, cluster_.Soon());
      if (held.ok()) return now;
      // kConflict: the safe point has passed it meanwhile.
      if (held.code() != StatusCode::kConflict || attempts == kStatesMax) return held;
    }
  }

  /// Raw ranges come first, so that their pins, which a restart loses, are needed for the shortest time.
  Status CopyScope() {
    for (const KeySpan& range : draft_.scope) {
      if (!IsRawRange(range) && !draft_.pins.empty()) {
        ORRERY_RETURN_IF_ERROR(copier_.Save());
        ReleasePins();
      }
      ORRERY_RETURN_IF_ERROR(copier_.Copy(*this, range, borders_));
    }
    ReleasePins();
    if (cluster_.pd() == nullptr) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(const bool is_held, IsStateHeld());
    if (!is_held) return {StatusCode::kCompacted, "the cluster no longer holds the backup's state"};
    ORRERY_RETURN_IF_ERROR(CheckKeyspaces());
    ORRERY_RETURN_IF_ERROR(witness_.Confirm(cluster_.Soon()));
    draft_.era = witness_.seen().era;
    read_by_ms_ = PhysicalMs(witness_.seen().at) + 1;
    return Status::Ok();
  }

  /// Whether the versions of the state are still kept. A cluster without eras that was rebuilt under the same id
  /// answers reads at the old timestamp too, with nothing, and only the missing hold shows that. Without a placement
  /// driver, the pins do when they are read.
  Result<bool> IsStateHeld() {
    if (cluster_.pd() == nullptr) return !draft_.pins.empty();
    return Hold().Covers(draft_.at, cluster_.Soon());
  }

  VersionHold Hold() const { return {.pd = *cluster_.pd(), .name = "backup-" + draft_.id}; }

  void ReleasePins() { HoldPins(cluster_, draft_.cut, std::exchange(draft_.pins, {}), Duration()); }

  void Release() {
    ReleasePins();
    HoldVersions(Timestamp(), Duration(), Deadline::After(runtime_.clock.Now(), kHoldChangeTimeout.Get()))
        .IgnoreError();
  }

  Status HoldVersions(Timestamp from, Duration hold, Deadline deadline) {
    return cluster_.pd() == nullptr ? Status::Ok() : Hold().Set(from, hold, deadline);
  }

  void Keep() {
    while (true) {
      if (has_state_) {
        HoldPins(cluster_, draft_.cut, draft_.pins, options_.hold);
        // Never a new hold, which would vouch for a cluster that was rebuilt meanwhile.
        const Timestamp at = draft_.at;
        if (IsStateHeld().value_or(false) && has_state_ && draft_.at == at) {
          HoldVersions(at, options_.hold, Deadline::After(runtime_.clock.Now(), kHoldChangeTimeout.Get()))
              .IgnoreError();
        }
      }
      runtime_.scheduler.SleepFor(options_.hold / kRenewalsPerHold);
    }
  }

  void Notice(const std::string& text) const {
    if (options_.notice) options_.notice(text);
  }

  Cluster& cluster_;
  Runtime& runtime_;
  Copier& copier_;
  Manifest& draft_;
  const CreateOptions& options_;
  std::vector<Bytes> borders_;
  HistoryWitness witness_;
  bool is_saved_;  ///< The location has the draft.
  uint64_t read_by_ms_ = 0;
  bool follows_parent_ = false;  ///< True if the cluster's history is known to contain the parent's state.
  bool has_state_ = false;       ///< The draft names a state that the cluster may still have.
};

}  // namespace

Result<Manifest> CreateBackup(Cluster& cluster, Repository& repository, const CreateOptions& options) {
  ORRERY_ASSIGN_OR_RETURN(const HistoryChoice history, FindHistory(cluster, repository, options.source, options.scope));
  Manifest wanted;
  wanted.history = history.id;
  wanted.source = options.source;
  wanted.scope = options.scope;
  wanted.raw_per_key = options.raw_per_key;
  if (wanted.IsPartial()) {
    ORRERY_ASSIGN_OR_RETURN(const auto names, cluster.Keyspaces());
    const auto name = names.find(KeyspaceOfRow(options.scope.front().begin).id);
    if (name != names.end()) wanted.keyspaces.insert(*name);
  }
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Copier> copier,
                          Copier::Open(cluster.runtime(), repository, std::move(wanted), options.choice, options.job));
  const bool lacks_parent = options.choice.incremental && copier->draft().parent.empty();
  if ((history.leaves_another || lacks_parent) && options.notice) {
    options.notice("the cluster does not descend from the backups in " + repository.Describe() +
                   ", so this one begins a new history; the earlier backups are kept");
  }
  // This also finds every leader and wakes every region, so that the pause of raw writes is short.
  std::vector<Bytes> borders;
  ORRERY_RETURN_IF_ERROR(CheckNoRestore(cluster, options.scope, &borders));
  return ClusterBackup(cluster, *copier, options, std::move(borders), history.present).Run();
}

}  // namespace orrery::backup
