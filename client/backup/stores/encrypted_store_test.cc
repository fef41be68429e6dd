#include "client/backup/encrypted_store.h"

#include <doctest/doctest.h>

#include "client/backup/disk_object_store.h"
#include "client/backup/stores/conformance_test.h"
#include "runtime/encryption/seeded_keys.h"
#include "sim/disk/sim_disk.h"

namespace orrery::backup {
namespace {

using encryption::SeededKeys;

struct EncryptedLocation {
  Result<std::unique_ptr<ObjectStore>> Open(const encryption::Options& keys) {
    return UnlockStore(NewDiskObjectStore(disk, ""), keys);
  }

  sim::SimDisk disk{{.random = Random(1)}};
  const std::unique_ptr<ObjectStore> bare = NewDiskObjectStore(disk, "");
  const std::unique_ptr<ObjectStore> store = Open(SeededKeys(Random(1))).value();
};

TEST_CASE_FIXTURE(EncryptedLocation, "UnlockStore: the result is an ObjectStore like any other") {
  conformance::CheckContract(*store);
}

TEST_CASE_FIXTURE(EncryptedLocation,
                  "UnlockStore: digests are hidden, listed in order, and the stored form is frozen") {
  std::vector<std::string> names;
  for (const char digit : {'1', '2', '3', '4'}) {
    names.push_back("data/x/" + std::string(32, digit) + ".zst");
    REQUIRE(store->Put(names.back(), "rows").ok());
    CHECK(bare->Get(names.back(), 100).code() == StatusCode::kNotFound);
  }
  const std::vector<ObjectInfo> listed = store->List("data/x").value();
  REQUIRE(listed.size() == names.size());
  for (size_t i = 0; i < names.size(); ++i) CHECK((listed[i].name == names[i] && listed[i].size_bytes == 4));
  const std::string first = bare->List("data/x")->front().name;
  CHECK(first == "data/x/1e61dce8f5e6985cf9fa8bbb66eb25d2.zst");
  CHECK(Hash64(bare->Get(first, 100).value()) == 4069087820429340643U);
  for (const std::string& name : names) REQUIRE(store->Remove(name).ok());
  CHECK(bare->List("data/x")->empty());
}

TEST_CASE_FIXTURE(EncryptedLocation, "UnlockStore: a changed, moved or plain object is corruption") {
  REQUIRE(store->Put("manifests/a", "content").ok());
  const Bytes stored = bare->Get("manifests/a", 100).value();
  REQUIRE(bare->Put("manifests/b", stored).ok());
  CHECK(store->Get("manifests/b", 100).code() == StatusCode::kCorruption);
  for (size_t at = 0; at < stored.size(); ++at) {
    Bytes flipped = stored;
    flipped[at] ^= 1;
    for (const Bytes& changed : {flipped, stored.substr(0, at), Bytes("content")}) {
      REQUIRE(bare->Put("manifests/a", changed).ok());
      CHECK(store->Get("manifests/a", 100).code() == StatusCode::kCorruption);
    }
  }
}

TEST_CASE_FIXTURE(EncryptedLocation, "UnlockStore: writers share the first key, and stop when it is gone") {
  encryption::Options same = SeededKeys(Random(1));
  same.entropy = SeededKeys(Random(2)).entropy;
  const auto other = Open(same).value();
  CHECK(store->Get("manifests/a", 100).code() == StatusCode::kNotFound);
  CHECK(disk.mutations() == 0);
  REQUIRE(other->Put("manifests/a", "first").ok());
  REQUIRE(store->Put("manifests/b", "second").ok());
  CHECK(other->Get("manifests/b", 100).value() == "second");
  for (const char* name : {encryption::kKeyRecordName, "manifests/a", "manifests/b"}) REQUIRE(bare->Remove(name).ok());
  CHECK(store->Put("manifests/c", "lost").code() == StatusCode::kCorruption);
  REQUIRE(Open(same).value()->Put("manifests/d", "under a new key").ok());
  CHECK(store->Put("manifests/c", "lost").code() == StatusCode::kCorruption);
}

TEST_CASE_FIXTURE(EncryptedLocation, "RotateMasterKey: afterwards only the new key opens, and a writer goes on") {
  encryption::Options both = SeededKeys(Random(2));
  CHECK(RotateMasterKey(*bare, both).code() == StatusCode::kNotFound);
  REQUIRE(store->Put("manifests/a", "before").ok());
  CHECK(RotateMasterKey(*bare, both).code() == StatusCode::kWrongTarget);
  both.master_keys.push_back(SeededKeys(Random(1)).master_keys.front());
  CHECK(RotateMasterKey(*bare, both)->master == both.master_keys.back().Id());
  REQUIRE(store->Put("manifests/b", "after").ok());
  CHECK(Open(SeededKeys(Random(2))).value()->Get("manifests/b", 100).value() == "after");
  CHECK(Open(SeededKeys(Random(1))).code() == StatusCode::kWrongTarget);
  CHECK(Open({}).code() == StatusCode::kWrongTarget);
}

TEST_CASE_FIXTURE(EncryptedLocation, "UnlockStore: a location that has lost its key record does not pass for plain") {
  REQUIRE(store->Put("manifests/a", "content").ok());
  REQUIRE(bare->Remove(encryption::kKeyRecordName).ok());
  CHECK(Open({}).code() == StatusCode::kCorruption);
  CHECK(Open(SeededKeys(Random(1))).code() == StatusCode::kCorruption);
}

TEST_CASE_FIXTURE(EncryptedLocation, "UnlockStore: plain backups are refused unless they are allowed") {
  REQUIRE(bare->Put("unfinished/a", "plain").ok());
  encryption::Options keys = SeededKeys(Random(1));
  CHECK(Open(keys).code() == StatusCode::kWrongTarget);
  keys.allows_plain = true;
  CHECK(Open(keys).value()->Get("unfinished/a", 100).value() == "plain");
}

}  // namespace
}  // namespace orrery::backup
