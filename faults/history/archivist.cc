#include "faults/history/archivist.h"

#include <fmt/core.h>

#include "api/backup_rows.h"
#include "client/backup/replay.h"
#include "client/backup/restore.h"
#include "faults/history/application.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

backup::CreateOptions WholeClusterBackup() {
  return {.source = "simulated", .scope = backup::ScopeOf(std::nullopt, true), .with_access = true};
}

}  // namespace

void Archivist::Run(ClientHost& host, Random random) {
  Runtime& runtime = host.runtime();
  // One for all clusters, with all that it has cached, as in `orrery backup follow`.
  backup::Cluster cluster = BackupClusterOf(host, HistoryScene::kPatience);
  while (true) {
    const uint64_t choice = random.Below(10);
    if (choice < 5) {
      Follow(cluster, host.DeadlineIn(milliseconds(random.Between(1000, 10'000))));
    } else if (choice < 7) {
      backup::CreateOptions options = WholeClusterBackup();
      options.choice.incremental = random.Chance(0.5);
      options.job.bytes_per_second = random.Chance(0.5) ? 0 : 200;  // So that the cluster changes under it.
      const Deadline until = host.DeadlineIn(seconds(4));
      options.job.is_interrupted = [&] { return until.PassedAt(runtime.clock.Now()); };
      backup::CreateBackup(cluster, scene_.repository, options).status().IgnoreError();
    } else if (choice < 8) {
      Prune(runtime).IgnoreError();
    } else {
      runtime.scheduler.SleepFor(milliseconds(random.Between(500, 6000)));
    }
    const Status judged = JudgeMoments(runtime, random);
    scene_.Check("damage", "the location", judged.ok() ? "" : judged.ToString());
    host.PauseBeforeRetry();
  }
}

Timestamp Archivist::Follow(backup::Cluster& cluster, Deadline until) {
  Runtime& runtime = cluster.runtime();
  Timestamp saved;
  backup::FollowOptions options{.base = WholeClusterBackup(),
                                .scope = {.keyspace = std::nullopt},
                                .interval = milliseconds(600),
                                .saved = [&saved](Timestamp to) { saved = to; }};
  options.base.job.is_interrupted = [&] { return until.PassedAt(runtime.clock.Now()); };
  while (!options.base.job.is_interrupted()) {
    backup::FollowChanges(cluster, scene_.repository, options).IgnoreError();
    options.is_retry = true;
    runtime.scheduler.SleepFor(milliseconds(300));
  }
  return saved;
}

Result<Archivist::Contents> Archivist::ContentsOf(backup::Repository& repository, const backup::Manifest& manifest) {
  std::map<uint32_t, Lineage::Keys> by_number;
  for (const backup::Segment& segment : manifest.segments) {
    if (backup::IsRawRange(segment.range)) continue;
    ORRERY_ASSIGN_OR_RETURN(const Bytes rows, repository.ReadSegment(segment));
    BackupRowReader reader(rows);
    while (const std::optional<BackupRow> row = reader.Next()) {
      ORRERY_ASSIGN_OR_RETURN(const RowKeyParts key, ParseRowKey(row->key));
      if (key.user_key.starts_with(Lineage::kPrefix))
        by_number[key.keyspace.id][key.user_key] = row->value.value_or("");
    }
  }
  Contents contents;
  for (auto& [id, keys] : by_number) {
    const std::string name = manifest.keyspaces.contains(id) ? manifest.keyspaces.at(id) : "";
    scene_.Check("restore", fmt::format("keyspace {} of backup {} at {}", id, manifest.id, manifest.at.value()),
                 scene_.lineage.Judge(name, keys, manifest.at));
    if (!name.empty()) contents[name] = std::move(keys);
  }
  return contents;
}

Result<std::map<std::string, Lineage::Keys>> Archivist::JudgeBackups() {
  std::map<std::string, Lineage::Keys> states;
  ORRERY_ASSIGN_OR_RETURN(const std::vector<backup::BackupName> names, scene_.repository.List());
  for (const backup::BackupName& name : names) {
    if (!name.finished) continue;
    ORRERY_ASSIGN_OR_RETURN(const backup::Manifest manifest, scene_.repository.Load(name));
    ORRERY_ASSIGN_OR_RETURN(Contents contents, ContentsOf(scene_.repository, manifest));
    states[name.id] = contents[kDefaultKeyspaceName];
  }
  // A restore that does not ask must not lack what another backup has.
  if (const Result<backup::Manifest> newest = scene_.repository.LoadFinished(""); newest.ok()) {
    for (const auto& [id, keys] : states) {
      if (scene_.lineage.Descends(states.at(newest->id), keys)) continue;
      scene_.Check("choice", "backup " + newest->id, "a restore takes it without asking, but it lacks writes of " + id);
    }
  }
  return states;
}

Result<Archivist::Contents> Archivist::ContentsAt(Runtime& runtime, size_t history, Timestamp to) {
  MemoryObjectStore scratch;
  backup::ScratchOverlay both(scratch, scene_.objects);
  backup::Repository overlay(both);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<backup::History> histories, backup::LoadHistories(overlay));
  ORRERY_ASSIGN_OR_RETURN(const backup::BaseBackup base, histories.at(history).BaseFor(to));
  ORRERY_ASSIGN_OR_RETURN(const backup::Manifest manifest,
                          backup::ReplayChanges(runtime, overlay, histories.at(history), base, to, {}));
  ORRERY_PROBE(runtime.probes, "faults.history.moment_judged");
  return ContentsOf(overlay, manifest);
}

Status Archivist::JudgeMoments(Runtime& runtime, Random& random) {
  ORRERY_RETURN_IF_ERROR(JudgeBackups().status());
  ORRERY_ASSIGN_OR_RETURN(const std::vector<backup::History> histories, backup::LoadHistories(scene_.repository));
  if (histories.size() > 1) ORRERY_PROBE(runtime.probes, "faults.history.several_stored");
  for (size_t index = 0; index < histories.size(); ++index) {
    for (const backup::TimeSpan& span : histories[index].Restorable()) {
      const uint64_t back = random.Chance(0.5) ? 0 : random.Below(span.last.value() - span.first.value() + 1);
      ORRERY_RETURN_IF_ERROR(ContentsAt(runtime, index, Timestamp(span.last.value() - back)).status());
    }
  }
  return Status::Ok();
}

Status Archivist::Prune(Runtime& runtime) {
  ORRERY_ASSIGN_OR_RETURN(const auto before, JudgeBackups());
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> removed, scene_.repository.Prune({}, false));
  ORRERY_ASSIGN_OR_RETURN(const auto kept, JudgeBackups());
  if (!removed.empty()) ORRERY_PROBE(runtime.probes, "faults.history.pruned");
  for (const auto& earlier : before) {
    const auto includes = [&](const auto& later) { return scene_.lineage.Descends(later.second, earlier.second); };
    if (std::ranges::any_of(kept, includes)) continue;
    scene_.Check("prune", "backup " + earlier.first, "it was removed, and no kept backup has its writes");
  }
  return Status::Ok();
}

Status Archivist::RestoreAny(ClientHost& host, Random random, Deadline deadline) {
  // A copy, because Run may prune meanwhile.
  MemoryObjectStore objects = scene_.objects;
  backup::Repository repository(objects);
  ORRERY_ASSIGN_OR_RETURN(std::vector<backup::BackupName> names, repository.List());
  std::erase_if(names, [](const backup::BackupName& name) { return !name.finished; });
  if (names.empty()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const backup::Manifest manifest, repository.Load(names[random.Below(names.size())]));
  ORRERY_RETURN_IF_ERROR(host.Insist(deadline, [&] {
    backup::Cluster cluster = BackupClusterOf(host, HistoryScene::kPatience);
    const backup::RestoreOptions options{
        .source = manifest.id, .target = manifest.scope, .with_access = true, .advances_time = true};
    const Status restored = backup::Restore(cluster, repository, manifest, options).status();
    // An earlier attempt may have finished. The comparison tells.
    return restored.code() == StatusCode::kAlreadyExists ? Status::Ok() : restored;
  }));
  ORRERY_PROBE(host.runtime().probes, "faults.history.restored");
  ORRERY_ASSIGN_OR_RETURN(const auto names_now, BackupClusterOf(host, seconds(60)).Keyspaces());
  for (const auto& [id, name] : manifest.keyspaces) {
    const bool is_kept = names_now.contains(id) && names_now.at(id) == name;
    scene_.Check("tenant", "keyspace " + name, is_kept ? "" : "the restore has not kept its number");
  }
  ORRERY_ASSIGN_OR_RETURN(Contents contents, ContentsOf(repository, manifest));
  for (const std::string name : {kDefaultKeyspaceName, HistoryScene::kTenant}) {
    ORRERY_ASSIGN_OR_RETURN(const Lineage::Keys keys, HistoryApplication::Read(host, name, deadline));
    scene_.Check("restore", "keyspace " + name, keys == contents[name] ? "" : "it differs from backup " + manifest.id);
  }
  return Status::Ok();
}

Status Archivist::CatchUpAndCompare(ClientHost& host, Random random, Deadline deadline) {
  backup::Cluster cluster = BackupClusterOf(host, HistoryScene::kPatience);
  Contents present;
  for (const std::string name : {kDefaultKeyspaceName, HistoryScene::kTenant}) {
    ORRERY_ASSIGN_OR_RETURN(Lineage::Keys keys, HistoryApplication::Read(host, name, deadline));
    if (!keys.empty()) present[name] = std::move(keys);
  }
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, cluster.Now());
  Timestamp saved;
  ORRERY_RETURN_IF_ERROR(host.Insist(deadline, [&] {
    saved = Follow(cluster, host.DeadlineIn(seconds(3)));
    return saved >= now ? Status::Ok() : Status(StatusCode::kTimeout, "the follower is behind");
  }));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<backup::History> histories, backup::LoadHistories(scene_.repository));
  const auto history = std::ranges::find_if(histories, [saved](const backup::History& one) {
    return std::ranges::count(one.intervals, saved, &backup::IntervalName::to) > 0;
  });
  ORRERY_ASSIGN_OR_RETURN(const Contents stored,
                          ContentsAt(host.runtime(), static_cast<size_t>(history - histories.begin()), saved));
  scene_.Check("restore", "the latest stored moment", stored == present ? "" : "it differs from the cluster");
  ORRERY_RETURN_IF_ERROR(JudgeMoments(host.runtime(), random));
  ORRERY_RETURN_IF_ERROR(Prune(host.runtime()));
  return JudgeMoments(host.runtime(), random);
}

}  // namespace orrery::faults
