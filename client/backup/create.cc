#include "client/backup/create.h"

#include "client/backup/etcd_keys.h"
#include "client/backup/raw_cut.h"
#include "client/feed/version_hold.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"

namespace orrery::backup {
namespace {

/// States that one call tries before it gives up.
constexpr int kStatesMax = 5;
constexpr int kRenewalsPerHold = 4;
constexpr Duration kHoldChangePatience = seconds(2);

class ClusterBackup final : public RowSource {
 public:
  ClusterBackup(Cluster& cluster, Copier& copier, const CreateOptions& options, std::vector<Bytes> borders)
      : cluster_(cluster),
        runtime_(cluster.runtime()),
        copier_(copier),
        draft_(copier.draft()),
        options_(options),
        borders_(std::move(borders)) {}

  Result<Manifest> Run() {
    const Status copied = CopyWhileHolding();
    if (!copied.ok()) {
      // The cause counts, not whether the progress could be saved as well.
      if (has_state_) copier_.Save().IgnoreError();
      return copied;
    }
    ORRERY_ASSIGN_OR_RETURN(Manifest manifest, copier_.Finish(read_by_ms_));
    HoldVersions(Timestamp(), Duration(), Deadline::After(runtime_.clock.Now(), kHoldChangePatience)).IgnoreError();
    return manifest;
  }

  Result<Page> Read(const KeySpan& range, size_t bytes_max) override {
    if (IsRawRange(range) && !draft_.raw_per_key) return ReadPinned(cluster_, draft_.pins, range, bytes_max);
    return cluster_.Read(range, bytes_max, draft_.at);
  }

 private:
  Status CopyWhileHolding() {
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
      Notice(std::string(copied.message()) + ": going on with the cluster's present state");
      has_state_ = false;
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
    HoldVersions(cut.at, options_.hold, Deadline::After(runtime_.clock.Now(), kHoldChangePatience)).IgnoreError();
    ORRERY_ASSIGN_OR_RETURN(auto keyspaces, cluster_.Keyspaces());
    std::erase_if(keyspaces, [this](const auto& keyspace) { return !IsInScope(Keyspace{keyspace.first}); });
    ORRERY_ASSIGN_OR_RETURN(Bytes access, options_.with_access ? cluster_.ExportAccess() : Bytes());
    std::map<Bytes, Bytes> etcd_keys;
    if (options_.with_access) {
      ORRERY_ASSIGN_OR_RETURN(etcd_keys, ExportEtcdKeys(cluster_));
    }
    copier_.Restart();
    draft_.etcd_keys = std::move(etcd_keys);
    draft_.access = std::move(access);
    draft_.at = cut.at;
    draft_.taken_ms = cut.at == Timestamp() ? WallMs(runtime_) : PhysicalMs(cut.at);
    draft_.cut = cut.id;
    draft_.pins = std::move(cut.pins);
    draft_.keyspaces = std::move(keyspaces);
    has_state_ = true;
    return copier_.Save();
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
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, cluster_.Now());
    read_by_ms_ = PhysicalMs(now) + 1;
    ORRERY_ASSIGN_OR_RETURN(const bool is_held, IsStateHeld());
    return is_held ? Status::Ok() : Status(StatusCode::kCompacted, "the cluster no longer holds the backup's state");
  }

  /// Whether this is the very cluster whose state was taken. One that was rebuilt under the same id answers reads at
  /// the old timestamp too, with nothing. Only the hold tells them apart; without a placement driver, the pins do when
  /// they are read.
  Result<bool> IsStateHeld() {
    if (cluster_.pd() == nullptr) return !draft_.pins.empty();
    return Hold().Covers(draft_.at, cluster_.Soon());
  }

  VersionHold Hold() const { return {.pd = *cluster_.pd(), .name = "backup-" + draft_.id}; }

  void ReleasePins() { HoldPins(cluster_, draft_.cut, std::exchange(draft_.pins, {}), Duration()); }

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
          HoldVersions(at, options_.hold, Deadline::After(runtime_.clock.Now(), kHoldChangePatience)).IgnoreError();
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
  uint64_t read_by_ms_ = 0;
  bool has_state_ = false;  ///< The draft names a state that the cluster may still have.
};

}  // namespace

Result<Manifest> CreateBackup(Cluster& cluster, Repository& repository, const CreateOptions& options) {
  Manifest wanted;
  wanted.source = options.source;
  wanted.scope = options.scope;
  wanted.raw_per_key = options.raw_per_key;
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Copier> copier,
                          Copier::Open(cluster.runtime(), repository, std::move(wanted), options.choice, options.job));
  // This also finds every leader and wakes every region, so that the pause of raw writes is short.
  std::vector<Bytes> borders;
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Fence> fences, cluster.ListFences(options.scope, &borders));
  if (!fences.empty()) {
    return Status(StatusCode::kConflict,
                  "keys are closed by " + fences.front().ToString() + ": finish or abort it first");
  }
  return ClusterBackup(cluster, *copier, options, std::move(borders)).Run();
}

}  // namespace orrery::backup
