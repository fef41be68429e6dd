#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <thread>

#include "client/backup/stores/directory_store.h"
#include "embedded/database.h"
#include "runtime/real/test_folder.h"

namespace orrery {
namespace {

using AllPairs = std::map<std::string, std::string>;

AllPairs PairsOf(Database::Iterator rows) {
  AllPairs pairs;
  for (rows.SeekToFirst(); rows.Valid(); rows.Next()) pairs.emplace(rows.key(), rows.value());
  CHECK(rows.status().ok());
  return pairs;
}

/// A database with some keys, and a place for its backups.
struct BackupRig {
  BackupRig() {
    DatabaseBatch batch;
    for (int i = 0; i < 3000; ++i) batch.Put("key" + std::to_string(i), std::string(2000, 'v') + std::to_string(i));
    batch.Put(std::string(4096, '\xff'), std::string(size_t{8} << 20, 'x'));
    batch.Put(std::string(1, '\0'), "", std::chrono::hours(1));
    REQUIRE(db->Write(batch).ok());
  }

  TestFolder folder;
  std::string backups = folder.path() + "/backups";
  std::string target = folder.path() + "/restored";
  std::unique_ptr<Database> db = Database::Open(folder.path() + "/db").value();
};

TEST_CASE_FIXTURE(BackupRig, "Database: an encrypted one needs its key, rotates it, and has encrypted backups") {
  const DatabaseKeys old_key{.text = std::string(64, 'a')};
  const DatabaseKeys new_key{.command = "printf '%064d' 7"};
  const AllPairs pairs = PairsOf(db->Walk());
  REQUIRE(db->Backup(backups).ok());
  CHECK(Database::RestoreEncrypted(backups, target, {}).code() == StatusCode::kInvalidArgument);
  CHECK(Database::OpenEncrypted(target, {.file = "a", .text = "b"}).code() == StatusCode::kInvalidArgument);
  REQUIRE(Database::RestoreEncrypted(backups, target, old_key).ok());
  CHECK(Database::Open(target).code() == StatusCode::kWrongTarget);
  CHECK(Database::OpenEncrypted(target, new_key).code() == StatusCode::kWrongTarget);
  REQUIRE(Database::OpenEncrypted(target, {.text = std::string(63, '0') + "7\n" + old_key.text}).ok());
  CHECK(Database::OpenEncrypted(target, old_key).code() == StatusCode::kWrongTarget);

  db = Database::OpenEncrypted(target, new_key).value();
  CHECK(Database::OpenEncrypted(folder.path() + "/db", new_key).code() == StatusCode::kWrongTarget);
  CHECK(db->Backup(backups).code() == StatusCode::kWrongTarget);
  REQUIRE(db->Backup(backups + "2").ok());
  CHECK(Database::Restore(backups + "2", target + "2").code() == StatusCode::kWrongTarget);
  REQUIRE(Database::RestoreEncrypted(backups + "2", target + "2", new_key).ok());
  const auto restored = Database::OpenEncrypted(target + "2", new_key).value();
  CHECK(PairsOf(restored->Walk()) == pairs);
}

TEST_CASE("Database: an identity file or a key record that is damaged while it is open is written anew") {
  const TestFolder folder;
  const DatabaseKeys keys{.text = std::string(64, 'a')};
  for (const char* name : {"IDENT", "ENCRYPTION"}) {
    const std::unique_ptr<Database> db = Database::OpenEncrypted(folder.path(), keys).value();
    REQUIRE(db->Put(name, "kept").ok());
    std::ofstream(folder.path() + "/" + name) << "damaged";
  }
  const std::unique_ptr<Database> db = Database::OpenEncrypted(folder.path(), keys).value();
  CHECK(PairsOf(db->Walk()) == AllPairs{{"ENCRYPTION", "kept"}, {"IDENT", "kept"}});
}

TEST_CASE_FIXTURE(BackupRig, "Database: full and incremental backups hold one version while others write") {
  std::atomic<int> commits = 0;
  std::jthread writer([&](const std::stop_token& stop) {
    for (int i = 0; !stop.stop_requested(); ++i, ++commits) {
      DatabaseBatch batch;
      batch.Put("a", std::to_string(i));
      batch.Delete("key" + std::to_string(i % 100));
      batch.Put("z", std::to_string(i));
      CHECK(db->Write(batch).ok());
    }
  });
  std::vector<DatabaseBackupInfo> taken;
  for (int round = 0; round < 3; ++round) {
    for (const int before = commits; commits < before + 2;) std::this_thread::yield();
    taken.push_back(db->Backup(backups, {.incremental = round > 0}).value());
  }
  writer = {};
  CHECK(taken[0].parent.empty());
  CHECK(taken[2].parent == taken[1].id);
  CHECK(taken[2].stored_bytes < taken[0].stored_bytes / 4);
  for (const DatabaseBackupInfo& info : taken) {
    const std::string path = target + "/" + info.id + "/";
    REQUIRE(Database::Restore(backups, path, info.id).ToString() == "OK");
    const auto restored = Database::Open(path, {.create = false}).value();
    const AllPairs pairs = PairsOf(restored->Walk());
    CHECK((pairs == PairsOf(db->AsOf(info.version).value().Walk())));
    CHECK(pairs.size() == info.keys);
    CHECK(restored->Now().version() > info.version);
  }
}

TEST_CASE_FIXTURE(BackupRig, "Database: a backup that is refused or cancelled leaves none, and the next one works") {
  CHECK(db->Backup(backups, {.incremental = true}).code() == StatusCode::kNotFound);
  CHECK(db->Backup("").code() == StatusCode::kInvalidArgument);
  CHECK(db->Backup(std::string("a\0b", 3)).code() == StatusCode::kInvalidArgument);
  CHECK(db->Backup(folder.path() + "/db/backups").code() == StatusCode::kInvalidArgument);
  {
    const auto other_writer = backup::OpenDirectoryStore(backups, backup::DirectoryUse::kWrite);
    CHECK(db->Backup(backups).code() == StatusCode::kConflict);
  }
  const std::atomic<bool> cancel = true;
  CHECK(db->Backup(backups, {.cancel = &cancel}).code() == StatusCode::kCancelled);
  CHECK(Database::Restore(backups, target).code() == StatusCode::kNotFound);
  CHECK(db->Put("later", "1").ok());
  CHECK(db->Backup(backups).ok());
  REQUIRE(Database::Restore(backups, target).ok());
  CHECK((PairsOf(Database::Open(target).value()->Walk()) == PairsOf(db->Walk())));
}

TEST_CASE_FIXTURE(BackupRig, "Database: a restore that fails leaves nothing") {
  const std::string id = db->Backup(backups).value().id;
  CHECK(Database::Restore(backups, folder.path() + "/db").code() == StatusCode::kAlreadyExists);
  CHECK(Database::Restore(backups, "").code() == StatusCode::kInvalidArgument);
  CHECK(Database::Restore(backups, target, "yesterday").code() == StatusCode::kNotFound);
  std::fstream(std::filesystem::directory_iterator(backups + "/data/" + id)->path()).seekp(20) << "damage";
  CHECK(Database::Restore(backups, target).code() == StatusCode::kCorruption);
  CHECK(std::distance(std::filesystem::directory_iterator(folder.path()), {}) == 2);
}

}  // namespace
}  // namespace orrery
