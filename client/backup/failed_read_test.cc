#include <doctest/doctest.h>

#include <memory>

#include "client/backup/copier.h"
#include "client/backup/disk_object_store.h"
#include "client/backup/encrypted_store.h"
#include "runtime/encryption/seeded_keys.h"
#include "runtime/fiber/domain.h"
#include "runtime/node.h"
#include "runtime/runtime.h"
#include "sim/disk/sim_disk.h"
#include "sim/world.h"

namespace orrery::backup {
namespace {

/// A location that lists its manifests, but cannot read them for the moment.
class UnreadableManifests final : public ObjectStore {
 public:
  explicit UnreadableManifests(Disk& disk) : inner_(NewDiskObjectStore(disk, "")) {}

  Status Put(std::string_view name, ByteView content) override { return inner_->Put(name, content); }
  Result<Bytes> Get(std::string_view name, size_t bytes_max) override {
    const bool is_manifest = name.starts_with("manifests/") || name.starts_with("unfinished/");
    return is_manifest ? Status(StatusCode::kUnavailable, "the bucket does not answer") : inner_->Get(name, bytes_max);
  }
  Result<std::vector<ObjectInfo>> List(std::string_view folder) override { return inner_->List(folder); }
  Status Remove(std::string_view name) override { return inner_->Remove(name); }
  std::string Describe() const override { return inner_->Describe(); }

 private:
  std::unique_ptr<ObjectStore> inner_;
};

TEST_CASE("UnlockStore: a manifest that cannot be read does not make a location without its key record plain") {
  sim::SimDisk disk({.random = Random(1)});
  const auto encrypted = UnlockStore(NewDiskObjectStore(disk, ""), encryption::SeededKeys(Random(1)));
  REQUIRE(encrypted.value()->Put("manifests/a", "content").ok());
  REQUIRE(NewDiskObjectStore(disk, "")->Remove(encryption::kKeyRecordName).ok());
  encryption::Options keys = encryption::SeededKeys(Random(1));
  keys.allows_plain = true;
  CHECK(UnlockStore(std::make_unique<UnreadableManifests>(disk), keys).code() == StatusCode::kUnavailable);
}

/// Saves an unfinished backup, and opens it again while its manifest cannot be read, and afterwards.
class Resumer final : public Node {
 public:
  Resumer(Runtime& runtime, bool& has_ended)
      : task_(runtime.domain.Spawn("resume", [&] {
          Run(runtime);
          has_ended = true;
        })) {}
  void RequestStop() override {}

 private:
  static void Run(Runtime& runtime) {
    const std::unique_ptr<ObjectStore> sound = NewDiskObjectStore(runtime.disk, "");
    UnreadableManifests failing(runtime.disk);
    Repository repository(*sound);
    Repository unreadable(failing);
    const JobOptions options;
    Manifest wanted;
    wanted.scope = {{.begin = "a", .end = "b"}};
    CHECK(Copier::Open(runtime, repository, wanted, {}, options).value()->Save().ok());
    CHECK(Copier::Open(runtime, unreadable, wanted, {}, options).code() == StatusCode::kUnavailable);
    CHECK(Copier::Open(runtime, repository, wanted, {}, options).value()->resumed());
  }

  Task task_;
};

TEST_CASE("Copier: a manifest that cannot be read does not make an unfinished backup begin again") {
  bool has_ended = false;
  sim::World world({});
  world.AddNode(NodeId(1), [&](Runtime& runtime) { return std::make_unique<Resumer>(runtime, has_ended); },
                {.has_engine = false});
  world.BootAll();
  world.RunUntil([&] { return has_ended; }, seconds(60));
  CHECK(has_ended);
}

}  // namespace
}  // namespace orrery::backup
