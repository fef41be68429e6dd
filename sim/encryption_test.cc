#include <doctest/doctest.h>

#include "runtime/base/hex.h"
#include "runtime/encryption/encrypted_disk.h"
#include "runtime/encryption/seeded_keys.h"
#include "sim/disk/sim_disk.h"

namespace orrery::encryption {
namespace {

constexpr ByteView kSecret = "a secret of some length, which is more than a block";

Key CountingKey() {
  Bytes bytes;
  while (bytes.size() < Key::kBytes) bytes.push_back(static_cast<char>(bytes.size()));
  return Key(bytes);
}

/// With the master keys of these seeds.
Options KeysOf(std::initializer_list<uint64_t> seeds) {
  Options options{.entropy = SeededKeys(Random(100 + *seeds.begin())).entropy};
  for (const uint64_t seed : seeds) options.master_keys.push_back(SeededKeys(Random(seed)).master_keys.front());
  return options;
}

struct EncryptedFolder {
  explicit EncryptedFolder(uint64_t seed = 1) : below({.random = Random(seed)}) {}

  Bytes Stored(std::string_view path) const { return Bytes(below.Peek(path).value_or("")); }

  sim::SimDisk below;
  std::unique_ptr<EncryptedDisk> disk = EncryptedDisk::Unlock(below, KeysOf({1})).value();
};

TEST_CASE("Key: the keystream is that of `openssl enc -aes-256-ctr`, from any offset") {
  const Bytes zeros(5000, '\0');
  Bytes whole = zeros;
  CountingKey().ApplyKeystream(0, whole, whole.data());
  CHECK(Hex(whole.substr(0, 16)) == "f29000b62a499fd0a9f39a6add2e7780");
  CHECK(Hex(whole.substr(4096, 16)) == "512e5630d1ac5d4f43c8777d6e0f7365");
  for (const size_t offset : {1, 15, 16, 17, 4095, 4097}) {
    Bytes part(100, '\0');
    CountingKey().ApplyKeystream(offset, part, part.data());
    CHECK(part == whole.substr(offset, 100));
  }
  Bytes far(16, '\0');
  CountingKey().ApplyKeystream(uint64_t{1} << 40, far, far.data());
  CHECK(Hex(far) == "c5042dd1d16c7e5558ec3cfe45cb6633");
}

TEST_CASE("Key: a sealed message opens only unchanged, with its key and context") {
  const Options keys = KeysOf({1, 2});
  const Key& key = keys.master_keys[0];
  const Bytes sealed = key.Seal(kSecret, "name", keys.entropy);
  CHECK(key.Unseal(sealed, "name") == kSecret);
  CHECK(key.Unseal(key.Seal("", "", keys.entropy), "") == "");
  CHECK(sealed.substr(Key::kSaltBytes) != key.Seal(kSecret, "name", keys.entropy).substr(Key::kSaltBytes));
  CHECK_FALSE(key.Unseal(sealed, "other"));
  CHECK_FALSE(keys.master_keys[1].Unseal(sealed, "name"));
  for (size_t at = 0; at < sealed.size(); ++at) {
    Bytes changed = sealed;
    changed[at] ^= 1;
    CHECK_FALSE(key.Unseal(changed, "name"));
    CHECK_FALSE(key.Unseal(sealed.substr(0, at), "name"));
  }
}

TEST_CASE("Master keys: the text may have comments and any line ends, and errors quote nothing") {
  const std::string key = Hex(CountingKey().bytes());
  const auto parsed =
      ParseMasterKeys("\xef\xbb\xbf# new\r\n " + UpperHex(CountingKey().bytes()) + "\t\r\r\n" + Bytes(64, 'f'));
  REQUIRE(parsed.value().size() == 2);
  CHECK(parsed->front().bytes() == CountingKey().bytes());
  const std::string first_lines = "\r\n" + key + "\n";
  const std::string two_keys = key + " " + key;
  for (const std::string& line : {key + "0", key + "00", key.substr(2), key.substr(1) + "g", two_keys}) {
    const Status refused = ParseMasterKeys(first_lines + line).status();
    CHECK(refused.message().starts_with("line 3 is not a key"));
    CHECK(refused.message().find("0102") == std::string::npos);
  }
  for (const char* none : {"", " \n# nothing\n"}) CHECK(ParseMasterKeys(none).code() == StatusCode::kInvalidArgument);
}

TEST_CASE("Master keys: a damaged record is told from a wrong key") {
  const Bytes record = WrapDataKey(CountingKey(), KeysOf({1, 2}));
  CHECK(UnwrapDataKey(record, KeysOf({3, 1}))->bytes() == CountingKey().bytes());
  CHECK(UnwrapDataKey(record, KeysOf({2})).code() == StatusCode::kWrongTarget);
  CHECK(UnwrapDataKey(record, {}).code() == StatusCode::kWrongTarget);
  for (size_t at = 0; at < record.size(); ++at) {
    Bytes changed = record;
    changed[at] ^= 2;
    CHECK(UnwrapDataKey(changed, KeysOf({1})).code() == StatusCode::kCorruption);
    CHECK(UnwrapDataKey(record.substr(0, at), KeysOf({1})).code() == StatusCode::kCorruption);
    changed.resize(record.size() - 4);
    Encoder(changed).Fixed32(Crc32c(changed));
    CHECK(UnwrapDataKey(changed, KeysOf({1})).ok() == (changed == record));
  }
}

TEST_CASE_FIXTURE(EncryptedFolder, "EncryptedDisk: the stored form is frozen") {
  REQUIRE(disk->WriteFileDurably("IDENT", kSecret).ok());
  CHECK(Stored("IDENT").size() == kHeaderBytes + kSecret.size());
  CHECK(Hash64(Stored("IDENT")) == 7737457130203873307U);
  CHECK(Hash64(Stored(kKeyRecordName)) == 1773680570644698446U);
  CHECK(disk->List(".").value() == std::vector<std::string>{"IDENT"});
  CHECK(EncryptedDisk::Unlock(below, KeysOf({2, 1})).value()->ReadFile("IDENT", kSecret.size()).value() == kSecret);
}

TEST_CASE_FIXTURE(EncryptedFolder, "EncryptedDisk: a reused or truncated file gets a new key, and reserved room none") {
  const auto write = [&](const char* path) {
    REQUIRE(disk->Open(path, OpenMode::kCreate).value()->WriteDirectlyAt(0, kSecret).ok());
    CHECK(disk->ReadFile(path, SIZE_MAX)->starts_with(kSecret));
    return Stored(path).substr(kHeaderBytes, kSecret.size());
  };
  REQUIRE(disk->Open("a", OpenMode::kCreate).value()->Reserve(0, Bytes(512, '\0')).ok());
  CHECK(Stored("a").substr(kHeaderBytes) == Bytes(512, '\0'));
  const Bytes first = write("a");
  REQUIRE(disk->Reuse("a", "b").ok());
  const Bytes second = write("b");
  CHECK(second != first);
  const auto file = disk->Open("b", OpenMode::kCreate).value();
  CHECK(file->Truncate(1).code() == StatusCode::kInvalidArgument);
  REQUIRE(file->Truncate(0).ok());
  REQUIRE(file->WriteAt(0, kSecret).ok());
  CHECK(Stored("b").substr(kHeaderBytes) != second);
  CHECK(disk->Reuse("a", "c").code() == StatusCode::kNotFound);
  CHECK_FALSE(below.Peek("a"));
}

TEST_CASE_FIXTURE(EncryptedFolder, "EncryptedDisk: a bad header is corruption if content follows, else an empty file") {
  REQUIRE(disk->WriteFileDurably("f", "x").ok());
  const Bytes stored = Stored("f");
  for (size_t at = 0; at < 56; ++at) {
    Bytes changed = stored;
    changed[at] ^= 1;
    REQUIRE(below.WriteFileDurably("f", changed).ok());
    CHECK(disk->ReadFile("f", 10).code() == StatusCode::kCorruption);
    CHECK(disk->Open("f", OpenMode::kCreate).value()->WriteAt(1, "y").code() == StatusCode::kCorruption);
    REQUIRE(below.WriteFileDurably("f", changed.substr(0, at % 2 == 0 ? kHeaderBytes : at)).ok());
    CHECK(disk->ReadFile("f", 10).value().empty());
  }
  REQUIRE(below.WriteFileDurably("f.tmp", Bytes(5000, 'x')).ok());
  REQUIRE(disk->WriteFileDurably("f", "anew").ok());
  CHECK(disk->ReadFile("f", 10).value() == "anew");
}

TEST_CASE_FIXTURE(EncryptedFolder, "EncryptedDisk: keys that do not fit the directory change nothing") {
  CHECK(below.mutations() == 0);
  const auto code = [](sim::SimDisk& of, const Options& keys) {
    const uint64_t before = of.mutations();
    const StatusCode result = EncryptedDisk::Unlock(of, keys).code();
    CHECK(of.mutations() == before);
    return result;
  };
  Options lenient = KeysOf({2});
  lenient.allows_plain = true;
  REQUIRE(disk->WriteFileDurably("IDENT", kSecret).ok());
  for (const Options& keys : {Options(), lenient}) CHECK(code(below, keys) == StatusCode::kWrongTarget);
  REQUIRE(below.WriteFileDurably(kKeyRecordName, Bytes(5000, 'x')).ok());
  CHECK(code(below, KeysOf({1})) == StatusCode::kCorruption);
  REQUIRE(below.Remove(kKeyRecordName).ok());
  for (const Options& keys : {Options(), lenient}) CHECK(code(below, keys) == StatusCode::kCorruption);

  sim::SimDisk plain({.random = Random(1)});
  CHECK(EncryptedDisk::Unlock(plain, lenient).value() != nullptr);
  REQUIRE(plain.WriteFileDurably("IDENT", kSecret).ok());
  CHECK(code(plain, KeysOf({1})) == StatusCode::kWrongTarget);
  for (const Options& keys : {Options(), lenient}) CHECK(EncryptedDisk::Unlock(plain, keys).value() == nullptr);
}

TEST_CASE("EncryptedDisk: a crash anywhere in its creation, a reuse or a rotation damages nothing") {
  bool has_finished = false;
  for (uint64_t run = 0; !has_finished; ++run) {
    CAPTURE(run);
    EncryptedFolder folder(run);
    folder.below.FreezeAtMutation(1 + run / 40);
    const auto append = [&](const char* path) -> Status {
      ORRERY_ASSIGN_OR_RETURN(const auto file, folder.disk->Open(path, OpenMode::kCreate));
      ORRERY_RETURN_IF_ERROR(folder.disk->SyncDirectory("."));
      return file->WriteAt(0, Bytes(3000, 'x'));
    };
    const bool is_created = folder.disk->WriteFileDurably("IDENT", kSecret).ok();
    if (is_created && append("free").ok() && folder.disk->Reuse("free", "reused").ok() && append("reused").ok() &&
        append("new").ok()) {
      has_finished = EncryptedDisk::Unlock(folder.below, KeysOf({2, 1})).value()->Rewrap().ok();
    }
    // A rotation that is repeated after a kill makes the first one durable.
    if (run % 2 == 0) {
      folder.below.KillProcess();
      folder.below.Boot();
      folder.below.FreezeAtMutation(0);
      REQUIRE(EncryptedDisk::Unlock(folder.below, KeysOf({2, 1})).value()->Rewrap().ok());
    }
    folder.below.LosePower();
    folder.below.Boot();
    const auto after =
        EncryptedDisk::Unlock(folder.below, has_finished || run % 2 == 0 ? KeysOf({2}) : KeysOf({2, 1})).value();
    if (is_created) CHECK(after->ReadFile("IDENT", 100).value() == kSecret);
    for (const char* path : {"reused", "new"}) CHECK(after->ReadFile(path, SIZE_MAX).code() != StatusCode::kCorruption);
  }
}

}  // namespace
}  // namespace orrery::encryption
