#include "faults/invariants/ciphertext_invariant.h"

#include <doctest/doctest.h>

#include "runtime/encryption/encrypted_disk.h"
#include "runtime/encryption/seeded_keys.h"
#include "sim/disk/sim_disk.h"

namespace orrery::faults {
namespace {

struct WatchedCiphertext {
  WatchedCiphertext() {
    invariant.Watch(below);
    REQUIRE(disk->WriteFileDurably("file", text).ok());
    REQUIRE(disk->WriteFileDurably("file", text).ok());
    REQUIRE(disk->Open("file", OpenMode::kCreate).value()->Reserve(1000, Bytes(512, '\0')).ok());
    REQUIRE(disk->Open("file", OpenMode::kCreate).value()->WriteAt(1000, text).ok());
    invariant.TryWrongKey(below, [] { return false; });
    REQUIRE(violated.empty());
  }

  const Bytes text = Bytes(200, 't');
  std::string violated;
  CiphertextInvariant invariant{[this](const std::string& name, const std::string&) { violated = name; }};
  sim::SimDisk below{{.random = Random(1)}};
  const std::unique_ptr<Disk> disk =
      encryption::EncryptedDisk::Unlock(below, encryption::SeededKeys(Random(1))).value();
};

TEST_CASE_FIXTURE(WatchedCiphertext, "CiphertextInvariant: a write that bypasses the encryption") {
  SUBCASE("a file") {
    REQUIRE(below.WriteFileDurably("other", "x").ok());
  }
  SUBCASE("behind a header") {
    REQUIRE(below.Open("file", OpenMode::kCreate).value()->WriteAt(9000, text).ok());
  }
  CHECK(violated == "only-ciphertext");
}

TEST_CASE_FIXTURE(WatchedCiphertext, "CiphertextInvariant: an offset that is written again under another name") {
  REQUIRE(disk->Rename("file", "other").ok());
  REQUIRE(disk->Open("other", OpenMode::kCreate).value()->WriteAt(1199, "again").ok());
  CHECK(violated == "keystream-used-once");
}

TEST_CASE_FIXTURE(WatchedCiphertext, "CiphertextInvariant: a wrong key that opens, or changes something") {
  SUBCASE("opens") {
    invariant.TryWrongKey(below, [] { return true; });
  }
  SUBCASE("changes") {
    invariant.TryWrongKey(below, [&] { return !below.Remove("file").ok(); });
  }
  CHECK(violated == "wrong-key-refused");
}

}  // namespace
}  // namespace orrery::faults
