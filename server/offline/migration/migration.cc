#include "server/offline/migration/migration.h"

#include <fmt/core.h>

#include "server/offline/migration/convert.h"
#include "server/offline/migration/election.h"
#include "server/offline/migration/store_directory.h"

namespace orrery::migrate {
namespace {

Status AtDirectory(const std::string& path, const Status& status) {
  if (status.code() != StatusCode::kCorruption) return status.Wrap(path);
  return Status(status.code(),
                fmt::format("{} is damaged: {}. If the other directories are a majority, name only those", path,
                            status.message()));
}

class Migration {
 public:
  explicit Migration(MigrationProgress progress) : progress_(progress) {}

  Status Add(const std::string& path) {
    Result<std::unique_ptr<StoreDirectory>> opened = StoreDirectory::Open(path);
    if (!opened.ok()) return AtDirectory(path, opened.status());
    StoreDirectory& directory = **opened;
    for (const auto& other : all_) {
      if (other->ident().cluster != directory.ident().cluster) {
        return Status(StatusCode::kWrongTarget,
                      fmt::format("{} and {} are of different clusters, {} and {}", other->path(), path,
                                  Printable(other->ident().cluster), Printable(directory.ident().cluster)));
      }
      if (other->life() == directory.life()) {
        return Status(StatusCode::kInvalidArgument,
                      fmt::format("{} and {} are copies of one store", other->path(), path));
      }
    }
    if (directory.decided() && !directory.decided()->membership.members.empty()) {
      if (decided_ && decided_ != directory.decided()) {
        return Status(StatusCode::kWrongTarget, path + " is from a different migration than the other directories");
      }
      decided_ = directory.decided();
    }
    if (directory.format() == DataFormat::kFormat0) old_.push_back(&directory);
    all_.push_back(*std::move(opened));
    return Status::Ok();
  }

  Status Run(bool dry_run) {
    const Status prepared = Prepare();
    if (prepared.ok() && !dry_run) return Commit();
    for (StoreDirectory* directory : old_) {
      // What is left is replaced by the next run.
      if (!decided_ || directory->prepared() != decided_) directory->RemoveScratch().IgnoreError();
    }
    if (prepared.ok()) progress_("dry run: the migration would succeed; nothing was changed");
    return prepared;
  }

 private:
  void Report(const StoreDirectory& directory, const std::string& text) {
    progress_(fmt::format("store {} in {}: {}", directory.ident().store.value(), directory.path(), text));
  }

  Status Prepare() {
    if (old_.empty()) return Status::Ok();
    for (StoreDirectory* directory : old_) {
      ORRERY_RETURN_IF_ERROR(directory->CopyOldEngine());
      Result<Format0Replica> replica = InspectOldEngine(directory->scratch());
      if (!replica.ok()) return AtDirectory(directory->path(), replica.status());
      Report(*directory, fmt::format("format 0, applied {}, log ends at {} in term {}", replica->applied.value(),
                                     replica->last.index.value(), replica->last.term.value()));
      candidates_.push_back({.path = directory->path(), .life = directory->life(), .replica = *std::move(replica)});
    }
    return decided_ ? PrepareRest(*decided_) : PrepareAll();
  }

  Status PrepareAll() {
    ORRERY_ASSIGN_OR_RETURN(const size_t winner, ElectSource(candidates_));
    StoreDirectory& source = *old_[winner];
    const Format0Replica& replica = candidates_[winner].replica;
    for (StoreDirectory* directory : old_) ORRERY_RETURN_IF_ERROR(directory->DiscardNewEngine());
    Report(source, fmt::format("has the newest log; converting its data and {} unapplied entries",
                               replica.last.index - replica.applied));
    const Result<PairDigest> digest = ConvertPairs(source.scratch(), replica);
    if (!digest.ok()) return AtDirectory(source.path(), digest.status());
    Baseline baseline{.last = replica.last, .digest = *digest};
    if (!replica.memberships.empty()) baseline.membership = replica.memberships.back();
    for (size_t i = 0; i < old_.size(); ++i) {
      if (i == winner) continue;
      const PeerId peer = PeerOf(baseline.membership, old_[i]->life());
      if (peer.valid()) ORRERY_RETURN_IF_ERROR(old_[i]->CopyNewEngineFrom(source));
      ORRERY_RETURN_IF_ERROR(Finish(i, baseline, peer));
    }
    const PeerId peer = PeerOf(baseline.membership, source.life());
    if (!peer.valid()) ORRERY_RETURN_IF_ERROR(source.DiscardNewEngine());  // Its log ends with its own removal.
    return Finish(winner, baseline, peer);
  }

  /// Stores that an earlier run did not see begin without data, and get a snapshot from their leader.
  Status PrepareRest(const Baseline& baseline) {
    std::vector<PeerId> switched;
    std::vector<PeerId> converted;
    for (const auto& directory : all_) {
      if (directory->decided() != baseline && directory->prepared() != baseline) continue;
      converted.push_back(PeerOf(baseline.membership, directory->life()));
      if (directory->format() != DataFormat::kFormat0) switched.push_back(converted.back());
    }
    ORRERY_RETURN_IF_ERROR(
        CheckMajority(baseline.membership, converted).Wrap("name the directories of the earlier run, too"));
    // Once a majority has switched, the old cluster cannot commit, and a longer log holds nothing acknowledged.
    const bool is_fenced = CheckMajority(baseline.membership, switched).ok();
    for (size_t i = 0; i < old_.size(); ++i) {
      ORRERY_RETURN_IF_ERROR(CheckRelated(baseline.membership, candidates_[i]));
      if (!is_fenced && candidates_[i].replica.last > baseline.last) {
        return Status(StatusCode::kConflict,
                      old_[i]->path() +
                          " has newer log entries than the interrupted migration. Roll all directories "
                          "back as docs/operate/upgrades.md describes, and migrate again");
      }
      if (old_[i]->prepared() == baseline) continue;
      ORRERY_RETURN_IF_ERROR(old_[i]->DiscardNewEngine());
      ORRERY_RETURN_IF_ERROR(Finish(i, baseline, PeerId()));
    }
    return Status::Ok();
  }

  Status Finish(size_t i, const Baseline& baseline, PeerId peer) {
    StoreDirectory& directory = *old_[i];
    ORRERY_RETURN_IF_ERROR(FinishNewEngine(directory.scratch(), baseline, peer, candidates_[i].replica.founders)
                               .Wrap(directory.scratch()));
    if (peer.valid()) {
      Report(directory,
             fmt::format("{} keys, {} bytes written and verified", baseline.digest.pairs, baseline.digest.bytes));
    } else if (PeerOf(baseline.membership, directory.life()).valid()) {
      Report(directory, "will get its data from the other stores when it starts");
    } else {
      Report(directory, "is no member of the cluster, and gets no data");
    }
    return directory.MarkPrepared(baseline).Wrap(directory.path());
  }

  Status Commit() {
    for (StoreDirectory* directory : old_) ORRERY_RETURN_IF_ERROR(directory->MarkDecided().Wrap(directory->path()));
    bool changed = false;
    for (const auto& directory : all_) {
      if (directory->format() == DataFormat::kCurrent) {
        Report(*directory, "already in the current format");
      } else {
        ORRERY_RETURN_IF_ERROR(directory->Switch().Wrap(directory->path()));
        Report(*directory, fmt::format("migrated; the old data is kept in {}/{}", directory->path(), kFormat0Folder));
        changed = true;
      }
      if (directory->decided()) ORRERY_RETURN_IF_ERROR(directory->RemoveScratch());
    }
    progress_(changed ? "done: start the stores as before" : "nothing to migrate");
    return Status::Ok();
  }

  MigrationProgress progress_;
  std::vector<std::unique_ptr<StoreDirectory>> all_;
  std::vector<StoreDirectory*> old_;   ///< Those still in format 0.
  std::vector<Candidate> candidates_;  ///< One for each of old_.
  std::optional<Baseline> decided_;    ///< By an earlier run.
};

}  // namespace

Status MigrateDirectories(const std::vector<std::string>& paths, bool dry_run, MigrationProgress progress) {
  Migration migration(progress);
  for (const std::string& path : paths) ORRERY_RETURN_IF_ERROR(migration.Add(path));
  return migration.Run(dry_run);
}

}  // namespace orrery::migrate
