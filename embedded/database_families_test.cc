#include <doctest/doctest.h>

#include <array>
#include <map>
#include <thread>

#include "api/limits.h"
#include "embedded/database.h"
#include "embedded/families.h"
#include "runtime/base/random.h"
#include "runtime/real/real_disk.h"
#include "runtime/real/test_folder.h"
#include "storage/store_ident.h"

// Column families and chosen versions.
namespace orrery::families_test {
namespace {

using Text = std::optional<std::string>;
using Pairs = std::vector<std::pair<std::string, std::string>>;

/// Also checks that both directions and both kinds of seek agree.
Pairs Walked(Database::Iterator rows) {
  Pairs pairs;
  for (rows.SeekToFirst(); rows.Valid(); rows.Next()) pairs.emplace_back(rows.key(), rows.value());
  size_t left = pairs.size();
  for (rows.SeekToLast(); rows.Valid(); rows.Prev()) REQUIRE((left > 0 && pairs[--left].first == rows.key()));
  REQUIRE(left == 0);
  for (size_t i = 0; i < pairs.size(); ++i) {
    rows.SeekForPrev(pairs[i].first);
    REQUIRE(rows.value() == pairs[i].second);
    rows.Seek(pairs[i].first + '\0');
    REQUIRE(rows.key() == (i + 1 < pairs.size() ? pairs[i + 1].first : ""));
  }
  REQUIRE(rows.status().ok());
  return pairs;
}

uint32_t FormatOf(const std::string& path) {
  const std::atomic<bool> ended = false;
  RealDisk disk(path, &ended);
  return ReadStoreIdent(disk).value()->format;
}

/// What one family holds.
struct FamilyModel {
  std::map<std::string, std::string> plain;
  std::map<std::string, std::map<uint64_t, Text>> versions;

  std::optional<DatabaseVersionedValue> At(const std::string& key, uint64_t version) const {
    const auto known = versions.find(key);
    if (known == versions.end() || known->second.upper_bound(version) == known->second.begin()) return std::nullopt;
    const auto& [found, value] = *std::prev(known->second.upper_bound(version));
    return value ? std::optional(DatabaseVersionedValue{found, *value}) : std::nullopt;
  }
  void Discard(const std::string& key, uint64_t version) {
    const auto kept = At(key, version);
    std::erase_if(versions[key],
                  [&](const auto& one) { return one.first <= version && (!kept || one.first != kept->version); });
    if (versions[key].empty()) versions.erase(key);
  }
};

class FamilyStory {
 public:
  explicit FamilyStory(uint64_t seed) : random_(seed) { Open(folder_.path() + "/0"); }

  void Step() {
    const size_t family = random_.Below(kNames.size());
    const std::string key = Key();
    const uint64_t choice = random_.Below(100);
    if (choice < 50) return Transact();
    if (choice < 60) {
      REQUIRE(handles_[family]->Put(key, "alone").ok());
      models_[family].plain[key] = "alone";
    } else if (choice < 68) {
      const uint64_t version = Version();
      REQUIRE(handles_[family]->DiscardBefore(key, version).ok());
      models_[family].Discard(key, version);
    } else if (choice < 71) {
      REQUIRE(handles_[family]->Clear().ok());
      models_[family] = {};
    } else if (choice < 73) {
      Move(choice == 71);
    } else {
      Compare(handles_[random_.Below(kNames.size())]->Now().In(*handles_[family]), models_[family]);
      past_.emplace_back(handles_[0]->Now().version(), models_);
      const auto& [version, models] = past_[random_.Below(past_.size())];
      Compare(handles_[family]->AsOf(version).value(), models[family]);
      CompareNames();
    }
  }

 private:
  static constexpr std::array<std::string_view, 4> kNames = {"", "a", "a\1", "\xff"};
  using Models = std::array<FamilyModel, kNames.size()>;

  std::string Key() {
    const std::string before(embedded::kReservedPrefix.substr(0, 11));
    const std::array<std::string, 7> keys = {
        "a", std::string("a\0", 2), "k", before, before + '\x61', "\xff", std::string(kKeyBytesMax, '\xff')};
    return keys[random_.Below(keys.size())];
  }
  uint64_t Version() { return std::array<uint64_t, 6>{0, 1, 2, 7, UINT64_MAX - 1, UINT64_MAX}[random_.Below(6)]; }

  void Open(const std::string& path) {
    path_ = path;
    handles_[0] = Database::Open(path, {.sync = false}).value();
    for (size_t i = 1; i < kNames.size(); ++i) handles_[i] = handles_[0]->Family(kNames[i]).value();
  }

  /// Opens it again, or its backup.
  void Move(bool by_backup) {
    const std::string next = by_backup ? path_ + "r" : path_;
    if (by_backup) {
      REQUIRE(handles_[1]->Backup(next + ".backup").ok());
      REQUIRE(Database::Restore(next + ".backup", next).ok());
      CHECK(FormatOf(next) == embedded::kReservedFormat);
      past_.clear();
    }
    handles_ = {};
    Open(next);
  }

  void Transact() {
    Database::Transaction transaction = handles_[random_.Below(kNames.size())]->Begin();
    Models changed = models_;
    for (int i = 0; i < 4; ++i) {
      const size_t family = random_.Below(kNames.size());
      Database::Transaction in = transaction.In(*handles_[family]);
      Change(in, changed[family]);
      const auto& plain = changed[family].plain;
      REQUIRE(Walked(in.Walk()) == Pairs(plain.begin(), plain.end()));
    }
    if (random_.Chance(0.2)) return;
    REQUIRE(transaction.Commit().ok());
    models_ = changed;
  }

  void Change(Database::Transaction& transaction, FamilyModel& model) {
    const std::string key = Key();
    const Text value = random_.Chance(0.3) ? Text() : std::string(random_.Below(3), 'v');
    if (random_.Chance(0.5)) {
      REQUIRE((value ? transaction.Put(key, *value) : transaction.Delete(key)).ok());
      value ? void(model.plain[key] = *value) : void(model.plain.erase(key));
      REQUIRE(transaction.Get(key).value() == value);
      return;
    }
    const uint64_t version = Version();
    REQUIRE((value ? transaction.PutAt(key, version, *value) : transaction.DeleteAt(key, version)).ok());
    model.versions[key][version] = value;
    REQUIRE(transaction.GetAt(key, UINT64_MAX).value() == model.At(key, UINT64_MAX));
  }

  void Compare(const Database::Snapshot& snapshot, const FamilyModel& model) {
    const std::string begin = random_.Chance(0.5) ? "" : Key();
    const std::string end = random_.Chance(0.5) ? "" : Key();
    const uint64_t version = Version();
    const auto is_within = [&](const std::string& key) { return key >= begin && (end.empty() || key < end); };
    Pairs plain;
    for (const auto& pair : model.plain) {
      if (is_within(pair.first)) plain.emplace_back(pair);
    }
    REQUIRE(Walked(snapshot.Walk(begin, end)) == plain);
    Pairs at_version;
    for (const auto& [key, values] : model.versions) {
      const auto expected = model.At(key, version);
      REQUIRE(snapshot.GetAt(key, version).value() == expected);
      if (expected && is_within(key)) at_version.emplace_back(key, expected->value);
    }
    REQUIRE(Walked(snapshot.WalkAt(version, begin, end)) == at_version);
  }

  void CompareNames() {
    std::vector<std::string> names;
    for (size_t i = 1; i < kNames.size(); ++i) {
      if (!models_[i].plain.empty() || !models_[i].versions.empty()) names.emplace_back(kNames[i]);
    }
    REQUIRE(handles_[1]->Families().value() == names);
  }

  Random random_;
  TestFolder folder_;
  std::string path_;
  std::array<std::unique_ptr<Database>, kNames.size()> handles_;
  Models models_;
  std::vector<std::pair<DatabaseVersion, Models>> past_;
};

TEST_CASE("Families: seeded calls agree with one map for each, in transactions, in the past, and after a restore") {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    FamilyStory story(seed);
    for (int step = 0; step < 300; ++step) story.Step();
  }
}

TEST_CASE("Families: a conflict in one undoes the writes to all, and equal keys of two do not conflict") {
  const TestFolder folder;
  const auto db = Database::Open(folder.path()).value();
  const auto stock = db->Family("stock").value();
  Database::Transaction sale = db->Begin();
  REQUIRE(sale.Put("order", "1").ok());
  REQUIRE(sale.In(*stock).Put("apple", "2").ok());
  Database::Transaction other = stock->Begin();
  REQUIRE(other.Put("order", "2").ok());
  REQUIRE(stock->Put("apple", "9").ok());
  CHECK(other.Commit().ok());
  CHECK(sale.In(*stock).Commit().code() == StatusCode::kConflict);
  CHECK(sale.Commit().code() == StatusCode::kInvalidArgument);
  CHECK(db->Get("order").value() == std::nullopt);
}

TEST_CASE("Families: they have the limits and TTLs of the default one, and belong to their database") {
  const TestFolder folder;
  auto db = Database::Open(folder.path() + "/one").value();
  const auto foreign = Database::Open(folder.path() + "/two").value();
  CHECK(db->Family(std::string(65, 'n')).code() == StatusCode::kInvalidArgument);
  CHECK(db->Family(std::string("a\0", 2)).code() == StatusCode::kInvalidArgument);
  const auto family = db->Family(std::string(64, 'n')).value();
  CHECK(db->Begin().In(*foreign).Put("a", "1").code() == StatusCode::kInvalidArgument);
  CHECK(db->Now().In(*foreign).Get("a").code() == StatusCode::kInvalidArgument);
  db.reset();
  const std::string largest(kValueBytesMax, 'v');
  CHECK(family->PutAt("a", 1, largest).ok());
  CHECK(family->PutAt("a", 1, largest + "v").code() == StatusCode::kTooLarge);
  CHECK(family->Begin().Put("a", largest + "v").code() == StatusCode::kTooLarge);
  CHECK(family->Begin().Put(std::string(kKeyBytesMax + 1, 'k'), "").code() == StatusCode::kTooLarge);
  CHECK(family->Put("", "").code() == StatusCode::kInvalidArgument);
  CHECK(family->Put("brief", "", std::chrono::milliseconds(1)).ok());
  while (family->Get("brief").value()) std::this_thread::yield();
  CHECK(family->DeleteAt("a", 2).ok());
  CHECK(family->GetAt("a", 1).value()->version == 1);
  CHECK(family->GetAt("a", 2).value() == std::nullopt);
}

TEST_CASE("Families: a database that does not use them keeps its format, and every key") {
  const TestFolder folder;
  auto db = Database::Open(folder.path()).value();
  const std::string key(embedded::kReservedPrefix);
  REQUIRE(db->Put(key, "mine").ok());
  db.reset();
  db = Database::Open(folder.path()).value();
  CHECK(Walked(db->Walk()) == Pairs{{key, "mine"}});
  CHECK(db->Family("a").code() == StatusCode::kConflict);
  CHECK(db->Families().value().empty());
  CHECK(FormatOf(folder.path()) == 1);
  REQUIRE(db->Clear().ok());
  {
    Database::Transaction first = db->Begin();
    Database::Iterator earlier = first.Walk();
    REQUIRE(first.PutAt("a", 1, "v").ok());
    CHECK(Walked(std::move(earlier)).empty());
  }
  CHECK(FormatOf(folder.path()) == embedded::kReservedFormat);
  db.reset();
  CHECK(Database::Open(folder.path()).value()->Put(key + "x", "").code() == StatusCode::kInvalidArgument);
}

TEST_CASE("Layout of column families: frozen") {
  const Bytes reserved = "\xfe\x8d\x1b\xc7\x52\xe9\x04\xb6\x7a\x93\x3f\x60";
  CHECK(embedded::kReservedMark == "column families and versions of Orrery, layout 1");
  CHECK(embedded::FamilyPrefix("n") == reserved + Bytes("n\0k", 3));
  CHECK(embedded::VersionedKey("", "k", 1) ==
        reserved + Bytes("\0vk\0\0\0\0\0\0\0\xf8\xff\xff\xff\xff\xff\xff\xff\xfe", 19));
  CHECK(embedded::VersionedValue("v") == "\1v");
  CHECK(embedded::VersionedValue(std::nullopt) == Bytes(1, '\0'));
}

}  // namespace
}  // namespace orrery::families_test
