#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <set>

#include "client/backup/disk_object_store.h"
#include "embedded/backup.h"
#include "embedded/buffered_transaction.h"
#include "embedded/layout.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/node.h"
#include "runtime/process.h"
#include "sim/world.h"

// A database is written and backed up to its own disk while its process is killed and the power fails. Every backup
// that was reported must be there in the end, and every one that is listed must restore to what a reader saw then.
namespace orrery::embedded {
namespace {

/// Values and their ends by key.
using Contents = std::map<Bytes, std::pair<Bytes, uint64_t>>;

struct BackupStory {
  std::map<Timestamp, Contents> seen;
  std::set<std::string> reported;
  uint64_t begun = 0;
  uint64_t layered = 0;
};

/// Runs each of its parts on a fiber, once the database is open.
class PartsNode final : public Node {
 public:
  PartsNode(Runtime& runtime, const CoreOptions& options, std::vector<std::function<void(Core&)>> parts)
      : runtime_(runtime), parts_(std::move(parts)) {
    main_ = runtime_.domain.Spawn("main", [this, options] {
      Result<std::unique_ptr<Core>> opened = Core::Open(runtime_, options);
      if (!opened.ok()) return runtime_.process.Exit(opened.status());
      core_ = std::move(opened).value();
      for (size_t i = 0; i < parts_.size(); ++i) {
        tasks_.push_back(runtime_.domain.Spawn({"part", i}, [this, i] { parts_[i](*core_); }));
      }
    });
  }
  void RequestStop() override { runtime_.process.Exit(Status::Ok()); }

 private:
  Runtime& runtime_;
  std::vector<std::function<void(Core&)>> parts_;
  std::unique_ptr<Core> core_;
  std::vector<Task> tasks_;
  Task main_;
};

Result<Contents> ContentsAt(const Moment& moment) {
  Contents contents;
  const auto rows = moment.state->snapshot->NewIterator({ColumnFamily::kData, "", ""});
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const Row row, DecodeRow(rows->value()));
    if (!row.ExpiredAt(moment.at)) contents[Bytes(rows->key())] = {Bytes(row.value), row.expires_ms};
  }
  ORRERY_RETURN_IF_ERROR(rows->status());
  return contents;
}

Status ChangeSomeKeys(Core& core, Random& random) {
  BufferedTransaction transaction(core.Now());
  for (int i = 0; i < 3; ++i) {
    const Bytes key = "key" + std::to_string(random.Below(200));
    const uint64_t life_ms = random.Chance(0.5) ? 100 : 100'000;
    const uint64_t expires_ms = random.Chance(0.3) ? PhysicalMs(transaction.moment().at) + life_ms : 0;
    const Bytes value = std::to_string(random.NextU64());
    ORRERY_RETURN_IF_ERROR(random.Chance(0.2) ? transaction.Erase(key) : transaction.Put(key, value, expires_ms));
  }
  ORRERY_RETURN_IF_ERROR(core.Commit(transaction.Take()).status());
  core.runtime().scheduler.SleepFor(milliseconds(5));
  return Status::Ok();
}

Status TakeOneBackup(Core& core, backup::Repository& repository, Random& random, BackupStory& story) {
  const Moment now = core.Now();
  ORRERY_ASSIGN_OR_RETURN(Contents contents, ContentsAt(now));
  story.seen[now.at] = std::move(contents);
  ++story.begun;
  const BackupRequest request{.source = "db",
                              .choice = {.incremental = !story.reported.empty() && random.Chance(0.8)},
                              .job = {.bytes_per_second = 50'000, .segment_bytes = 1000, .request_bytes = 300}};
  ORRERY_ASSIGN_OR_RETURN(const backup::Manifest manifest, BackUp(core.runtime(), now, repository, request));
  story.reported.insert(manifest.id);
  for (const backup::Segment& segment : manifest.segments) story.layered += segment.layers.size() > 1 ? 1 : 0;
  return Status::Ok();
}

void BackUpThroughCrashes(sim::World& world, NodeId node, Random random, BackupStory& story) {
  for (int life = 0; life < 12; ++life) {
    const sim::CrashKind kind = random.Chance(0.3) ? sim::CrashKind::kProcessKill : sim::CrashKind::kPowerLoss;
    world.Boot(node);
    world.RunFor(milliseconds(random.Between(50, 400)));
    CHECK(world.IsUp(node));
    world.CrashAtDiskMutation(node, 1 + random.Below(40), kind);
    world.RunUntil([&] { return !world.IsUp(node); }, seconds(1));
    if (world.IsUp(node)) world.Crash(node, kind);
    world.ForgetCrashInDisk(node);
  }
  CHECK(story.begun > story.reported.size());
}

/// Objects that outlive a simulated process.
class CopiedStore final : public backup::ObjectStore {
 public:
  Status CopyFolder(backup::ObjectStore& from, const std::string& folder) {
    ORRERY_ASSIGN_OR_RETURN(folders_[folder], from.List(folder));
    for (const backup::ObjectInfo& object : folders_[folder]) {
      ORRERY_ASSIGN_OR_RETURN(objects_[object.name], from.Get(object.name, object.size_bytes));
    }
    return Status::Ok();
  }
  Status CopyAll(backup::ObjectStore& from) {
    ORRERY_RETURN_IF_ERROR(CopyFolder(from, "manifests"));
    ORRERY_ASSIGN_OR_RETURN(const auto names, backup::Repository(from).List());
    for (const backup::BackupName& name : names) ORRERY_RETURN_IF_ERROR(CopyFolder(from, "data/" + name.id));
    return Status::Ok();
  }

  Status Put(std::string_view /*name*/, ByteView /*content*/) override { return {StatusCode::kIoError, "read-only"}; }
  Status Remove(std::string_view /*name*/) override { return {StatusCode::kIoError, "read-only"}; }
  Result<Bytes> Get(std::string_view name, size_t /*bytes_max*/) override { return objects_[std::string(name)]; }
  Result<std::vector<backup::ObjectInfo>> List(std::string_view folder) override {
    return folders_[std::string(folder)];
  }
  std::string Describe() const override { return "the copy"; }

 private:
  std::map<std::string, std::vector<backup::ObjectInfo>> folders_;
  std::map<std::string, Bytes> objects_;
};

/// On a machine whose clock is an hour behind, and whose power fails right after the restore.
void CheckRestore(backup::Repository& repository, const backup::Manifest& manifest, Contents expected) {
  sim::World world({.choices = {.seed = 1}});
  const NodeId node(1);
  int steps = 0;
  const auto part = [&](Core& core) {
    if (steps == 0) {
      CHECK(RestoreInto(core, repository, manifest, {.request_bytes = 300}).status().ToString() == "OK");
    } else {
      const Moment now = core.Now();
      CHECK(backup::WallMs(core.runtime()) < manifest.taken_ms);
      CHECK(now.at > manifest.at);
      std::erase_if(expected, [&](const auto& row) { return Row{{}, row.second.second, {}}.ExpiredAt(now.at); });
      CHECK((ContentsAt(now).value() == expected));
    }
    ++steps;
  };
  CoreOptions options;
  options.sync = false;
  world.AddNode(node, [&](Runtime& runtime) {
    return std::make_unique<PartsNode>(runtime, options, std::vector<std::function<void(Core&)>>{part});
  });
  world.StepWallClock(node, -seconds(3600));
  for (int life = 1; life <= 2; ++life) {
    world.Boot(node);
    world.RunUntil([&] { return steps == life; }, seconds(30));
    world.Crash(node, sim::CrashKind::kPowerLoss);
  }
  CHECK(steps == 2);
}

/// Leaves the backups in `copy`.
void RunBackupStory(uint64_t seed, BackupStory& story, CopiedStore& copy) {
  sim::World world({.choices = {.seed = seed}});
  const NodeId node(1);
  bool is_over = false;
  std::optional<Status> copied;
  const auto writing = [&](Core& core) {
    Random random = core.runtime().random.Split("writing");
    while (!is_over && ChangeSomeKeys(core, random).ok()) continue;
  };
  const auto backing_up = [&](Core& core) {
    Random random = core.runtime().random.Split("backing up");
    const auto store = backup::NewDiskObjectStore(core.runtime().disk, "backups");
    backup::Repository repository(*store);
    while (!is_over && TakeOneBackup(core, repository, random, story).ok()) {
      core.runtime().scheduler.SleepFor(milliseconds(10));
    }
    if (is_over) copied = backup::OffLoop(core.runtime(), [&] { return copy.CopyAll(*store); });
  };
  CoreOptions options;
  options.collect_pause = milliseconds(50);
  world.AddNode(node, [&](Runtime& runtime) {
    return std::make_unique<PartsNode>(runtime, options, std::vector<std::function<void(Core&)>>{writing, backing_up});
  });
  BackUpThroughCrashes(world, node, Random(seed), story);
  is_over = true;
  world.Boot(node);
  world.RunUntil([&] { return copied.has_value(); }, seconds(60));
  CHECK(copied.value_or(Status(StatusCode::kTimeout, "not copied")).ToString() == "OK");
  world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("Embedded: backups taken under writes and crashes restore to what a reader saw") {
  uint64_t restored = 0;
  uint64_t layered = 0;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    BackupStory story;
    CopiedStore copy;
    RunBackupStory(seed, story, copy);
    backup::Repository repository(copy);
    const std::vector<backup::BackupName> names = repository.List().value();
    for (const backup::BackupName& name : names) {
      const backup::Manifest manifest = repository.Load(name).value();
      CheckRestore(repository, manifest, story.seen.at(manifest.at));
      story.reported.erase(name.id);
      ++restored;
    }
    CHECK(story.reported.empty());
    layered += story.layered;
  }
  CHECK(restored > 20);
  CHECK(layered > 10);
}

}  // namespace
}  // namespace orrery::embedded
