#include <doctest/doctest.h>

#include <atomic>
#include <set>
#include <string>

#include "embedded/database.h"
#include "runtime/real/test_folder.h"

// Statistics, limits, compaction and injected faults.
namespace orrery::operations_test {
namespace {

constexpr DatabaseOptions kWithoutHistory{.sync = false, .retention = std::chrono::milliseconds(0)};

TEST_CASE("Statistics: families, hot keys, the cache and the filters are counted") {
  const TestFolder folder;
  const auto db = Database::Open(folder.path(), kWithoutHistory).value();
  const auto logs = db->Family("logs").value();
  for (int i = 0; i < 1000; ++i) REQUIRE(logs->Put("key" + std::to_string(i), std::string(1000, 'v')).ok());
  REQUIRE(db->Put("one", "1").ok());
  CHECK(db->Statistics().value().buffered_bytes > 1'000'000);
  REQUIRE(db->Compact().ok());
  for (int i = 0; i < 1000; ++i) {
    REQUIRE(logs->Get("key" + std::to_string(i) + "-").value() == std::nullopt);
    for (int again = 0; again < 5; ++again) REQUIRE(logs->Get("key7").ok());
  }
  const DatabaseStatistics statistics = logs->Statistics().value();
  CHECK(statistics.families.size() == 2);
  CHECK(statistics.families.at("logs").reads == 6000);
  CHECK(statistics.families.at("logs").writes == 1000);
  CHECK(statistics.families.at("logs").bytes > 900'000);
  CHECK(statistics.families.at("").writes == 1);
  CHECK(statistics.families.at("").bytes < 100'000);
  CHECK(statistics.file_bytes > 1'000'000);
  CHECK(statistics.cache_misses > 0);
  CHECK(statistics.cache_hit_rate() > 0.9);
  CHECK(statistics.filter_hits + statistics.filter_misses >= 990);
  CHECK(statistics.filter_hit_rate() > 0.9);
  const DatabaseStatistics::HotKey& hottest = statistics.hot_keys.at(0);
  CHECK(hottest.family + "/" + hottest.key == "logs/key7");
  CHECK((hottest.reads > 2500 && hottest.reads < 10'000));
}

TEST_CASE("Limits: a limited key is refused without an effect, and others are not") {
  const TestFolder folder;
  const auto db = Database::Open(folder.path(), kWithoutHistory).value();
  const auto family = db->Family("f").value();
  REQUIRE(family->LimitKey("hot", 1).ok());
  DatabaseBatch batch;
  batch.Put("hot", "1");
  Status status;
  for (int i = 0; status.ok(); ++i) {
    batch.Put("other", std::to_string(i));
    status = family->Write(batch);
    CHECK((family->Get("other").value() == std::to_string(i)) == status.ok());
  }
  CHECK(status.ToString() == "BUSY: key hot is limited to 1 accesses per second");
  CHECK(db->Statistics().value().refused == 1);
  for (int i = 0; i < 100; ++i) REQUIRE(db->Put("hot", "of another family").ok());
  REQUIRE(family->LimitKey("counter", 1).ok());
  CHECK(family
            ->Atomically([](Database::Transaction& transaction) {
              ORRERY_RETURN_IF_ERROR(transaction.GetForUpdate("counter").status());
              return transaction.Put("counter", "1");
            })
            .ok());
  REQUIRE(family->LimitKey("counter", 0).ok());
  REQUIRE(family->LimitKey("hot", 0).ok());
  for (int i = 0; i < 5000; ++i) REQUIRE(family->Get("hot").ok());
  db->LimitHotKeys(1);
  while (family->Begin().Put("hot", "2").ok()) {
  }
  CHECK(family->Put("cold", "1").ok());
  db->LimitHotKeys(0);
  CHECK(family->Get("hot").ok());
  for (int i = 0; i < 1024; ++i) REQUIRE(db->LimitKey(std::to_string(i), 5).ok());
  CHECK(db->LimitKey("one more", 5).code() == StatusCode::kConflict);
  CHECK(db->LimitKey("7", 6).ok());
}

TEST_CASE("Compact: large values that were deleted leave the disk, unless a snapshot reads them") {
  constexpr size_t kLarge = 100'000;
  const TestFolder folder;
  const auto db = Database::Open(folder.path(), kWithoutHistory).value();
  for (int i = 0; i < 20; ++i) REQUIRE(db->Put(std::to_string(i), std::string(kLarge, 'v')).ok());
  REQUIRE(db->Compact().ok());
  std::optional<Database::Snapshot> before = db->Now();
  for (int i = 1; i < 20; ++i) REQUIRE(db->Delete(std::to_string(i)).ok());
  REQUIRE(db->Compact().ok());
  CHECK(db->Statistics().value().large_value_bytes / kLarge == 20);
  CHECK(before->Get("19").value()->size() == kLarge);
  before.reset();
  REQUIRE(db->Compact().ok());
  CHECK(db->Statistics().value().large_value_bytes / kLarge == 1);
  CHECK(db->Statistics().value().large_value_garbage_bytes == 0);
  CHECK(db->Get("0").value()->size() == kLarge);
}

/// Writes to two families and compacts, until something fails. Returns how many transactions were acknowledged.
int WriteUntilFailure(const std::string& path, const DatabaseFaults& faults) {
  const auto db = Database::OpenWithFaults(path, faults);
  const auto family = db.ok() ? (*db)->Family("f") : db.status();
  int written = 0;
  const auto write = [&](Database::Transaction& transaction) {
    ORRERY_RETURN_IF_ERROR(transaction.Put("count", std::to_string(written + 1)));
    return transaction.In(**family).Put("count", std::to_string(written + 1));
  };
  while (family.ok() && written < 4 && (*db)->Atomically(write).ok()) {
    if (++written == 2 && !(*db)->Compact().ok()) break;
  }
  return written;
}

TEST_CASE("Faults: whichever operation on a file fails, acknowledged transactions are there after the next open") {
  std::set<std::string> failed;
  for (int failing = 1;; failing += 1 + failing / 16) {
    CAPTURE(failing);
    const TestFolder folder;
    std::atomic<int> operations = 0;
    const int written = WriteUntilFailure(folder.path(), [&](std::string_view operation, std::string_view) {
      if (++operations != failing) return Status::Ok();
      failed.emplace(operation);
      return Status(StatusCode::kIoError, "injected");
    });
    const auto db = Database::Open(folder.path());
    REQUIRE(db.status().ToString() == "OK");
    const std::optional<std::string> count = (*db)->Get("count").value();
    CHECK((*db)->Family("f").value()->Get("count").value() == count);
    const int stored = std::stoi(count.value_or("0"));
    CHECK((stored == written || stored == written + 1));
    if (operations < failing) break;
  }
  for (const char* operation : {"create", "read", "write", "sync"})
    CHECK_MESSAGE(failed.contains(operation), operation);
}

TEST_CASE("Faults: wherever Clear or DiscardBefore stops, no version shows that a later one has hidden") {
  constexpr uint64_t kVersions = 2500;
  for (int run = 0; run < 6; ++run) {
    CAPTURE(run);
    const TestFolder folder;
    std::atomic<int> syncs_left = INT32_MAX;
    auto db =
        Database::OpenWithFaults(folder.path(), [&](std::string_view operation, std::string_view) {
          return operation == "sync" && --syncs_left < 0 ? Status(StatusCode::kIoError, "injected") : Status::Ok();
        }).value();
    REQUIRE(db->Atomically([](Database::Transaction& transaction) {
                for (uint64_t version = 0; version < kVersions; ++version)
                  ORRERY_RETURN_IF_ERROR(transaction.PutAt("k", version, "v"));
                return transaction.DeleteAt("k", kVersions);
              }).ok());
    syncs_left = run / 2;
    CHECK_FALSE((run % 2 == 0 ? db->Clear() : db->DiscardBefore("k", kVersions)).ok());
    db.reset();
    CHECK(Database::Open(folder.path()).value()->GetAt("k", UINT64_MAX).value() == std::nullopt);
  }
}

TEST_CASE("Faults: a full disk ends the writes, and reads go on") {
  const TestFolder folder;
  std::atomic<bool> is_full = false;
  const auto db = Database::OpenWithFaults(folder.path(), [&](std::string_view operation, std::string_view) {
                    return is_full && operation == "write" ? Status(StatusCode::kNoSpace, "injected") : Status::Ok();
                  }).value();
  REQUIRE(db->Put("a", "1").ok());
  is_full = true;
  CHECK(db->Put("a", "2").code() == StatusCode::kUnknownOutcome);
  CHECK(db->Put("a", "3").code() == StatusCode::kNoSpace);
  CHECK(db->Statistics().code() == StatusCode::kNoSpace);
  CHECK(db->Get("a").value() == "1");
}

TEST_CASE("Faults: failure() gives the reason as soon as the call that met it has returned") {
  for (int run = 0; run < 10; ++run) {  // The call races with the end of the database's thread.
    const TestFolder folder;
    std::atomic<bool> is_full = false;
    const auto db = Database::OpenWithFaults(folder.path(), [&](std::string_view operation, std::string_view) {
                      return is_full && operation == "write" ? Status(StatusCode::kNoSpace, "injected") : Status::Ok();
                    }).value();
    REQUIRE(db->Put("a", "1").ok());
    is_full = true;
    CHECK_FALSE((run % 2 == 0 ? db->Put("a", "2") : db->Clear()).ok());
    CHECK(db->failure().code() == StatusCode::kNoSpace);
  }
}

}  // namespace
}  // namespace orrery::operations_test
