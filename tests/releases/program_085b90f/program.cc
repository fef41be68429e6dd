// Written against the installed headers of release 0.3.0, and uses all that they added to those of 0.2.0. It must
// compile and run unchanged with every later release.
//
//   program feed-resume|feed-exercise ADDRESS      of store 1; feed-resume begins at the cursor in orders.cursor
//   program embedded-kill|embedded-dump|embedded-restore|embedded-exercise DIRECTORY      with the key in master.key

#include <orrery/assert.h>
#include <orrery/cluster_client.h>
#include <orrery/database.h>
#include <orrery/status.h>

#include <csignal>
#include <fstream>
#include <iostream>
#include <iterator>

namespace {

using namespace std::chrono_literals;
using orrery::ClusterChange;
using orrery::ClusterChanges;
using orrery::ClusterClient;
using orrery::Database;
using orrery::DatabaseStatistics;
using orrery::DatabaseVersionedValue;
using orrery::Status;
using orrery::StatusCode;
using orrery::StatusReason;

void Must(const Status& status) {
  ORRERY_ASSERT_THAT(status.ok(), status.ToString());
}

std::string Hex(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const unsigned char byte : bytes) text += {kDigits[byte / 16], kDigits[byte % 16]};
  return text;
}

// status.h

void ExerciseReasons() {
  static_assert(static_cast<int>(StatusReason::kNone) == 0 && static_cast<int>(StatusReason::kAccessDenied) == 1);
  static_assert(static_cast<int>(StatusReason::kUnknownStoreFormat) == 2);
  static_assert(static_cast<int>(StatusReason::kNoSurvivingData) == 3);
  const Status denied = Status(StatusCode::kInvalidArgument, StatusReason::kAccessDenied, "no").Wrap("put");
  ORRERY_ASSERT(denied.reason() == StatusReason::kAccessDenied && denied.message() == "put: no");
  ORRERY_ASSERT(Status().reason() == StatusReason::kNone);
  ORRERY_ASSERT(Status(StatusCode::kBusy, "full").reason() == StatusReason::kNone);
}

// cluster_client.h

ClusterClient Connect(const std::string& address) {
  return ClusterClient::Open({.cluster_id = 7, .stores = {{1, address}}, .timeout = 90s}).value();
}

/// The changes up to one of `last_key`, and the first cursor from then on.
ClusterChanges ReadUntil(ClusterClient::Feed& feed, std::string_view last_key) {
  ClusterChanges all;
  while (all.changes.empty() || all.changes.back().key != last_key || all.cursor.empty()) {
    const ClusterChanges next = feed.Next().value();
    all.changes.insert(all.changes.end(), next.changes.begin(), next.changes.end());
    all.cursor = next.cursor;
  }
  return all;
}

void ResumeFeed(const std::string& address) {
  orrery::ClusterWatchOptions options{.prefix = "orders/"};
  ORRERY_ASSERT(std::ifstream("orders.cursor") >> options.cursor);
  const ClusterClient client = Connect(address);
  ClusterClient::Feed feed = client.Watch(options).value();
  for (const ClusterChange& change : ReadUntil(feed, "orders/last").changes) {
    ORRERY_ASSERT(change.kind != ClusterChange::Kind::kReset);
    std::cout << (change.kind == ClusterChange::Kind::kPut ? "put " : "delete ") << Hex(change.key) << ' '
              << Hex(change.value) << ' ' << change.start << ' ' << change.commit << '\n';
  }
}

void ExerciseFeed(const std::string& address) {
  const ClusterClient client = Connect(address);
  Must(client.Atomically([](ClusterClient::Transaction& transaction) { return transaction.Put("x/a", "1"); }));
  ClusterClient::Feed first = client.Watch({.prefix = "x/", .snapshot = true}).value();
  ClusterClient::Feed feed(std::move(first));
  const ClusterChanges snapshot = ReadUntil(feed, "x/a");
  ORRERY_ASSERT(snapshot.changes.size() == 2);
  const ClusterChange& reset = snapshot.changes[0];
  ORRERY_ASSERT(reset.kind == ClusterChange::Kind::kReset && reset.key == "x/" && reset.end == "x0");
  const ClusterChange& put = snapshot.changes[1];
  ORRERY_ASSERT(put.kind == ClusterChange::Kind::kPut && put.value == "1" && put.start == 0);

  Must(client.Atomically([](ClusterClient::Transaction& transaction) { return transaction.Delete("x/a"); }));
  feed = client.Watch({.prefix = "x/", .cursor = snapshot.cursor}).value();
  const std::vector<ClusterChange> later = ReadUntil(feed, "x/a").changes;
  ORRERY_ASSERT(later.size() == 1 && later[0].kind == ClusterChange::Kind::kDelete);
  ORRERY_ASSERT(later[0].start > 0 && later[0].commit > later[0].start);
}

// database.h

orrery::DatabaseKeys KeyFile() {
  return {.file = "master.key"};
}

/// Leaves an encrypted backup in PATH-backups. What follows the backup is only in the write-ahead log.
void FillEmbeddedAndDie(const std::string& path) {
  const auto db = Database::OpenEncrypted(path, KeyFile()).value();
  const auto stock = db->Family("stock").value();
  for (Database* family : {db.get(), stock.get()}) {
    const std::string name = family == db.get() ? "default" : "stock";
    Must(family->Put(std::string("\0\xff", 2), name));
    Must(family->Put("replaced", "first in " + name));
    Must(family->Put("deleted", "soon"));
    Must(family->Put("ttl", "lasts", 50 * 365 * 24h));
    Must(family->PutAt("price", 20, "4 in " + name));
    Must(family->PutAt("price", 10, "3 in " + name));
    Must(family->DeleteAt("price", 30));
  }
  Must(db->Put("large", std::string(32 << 10, 'v')));  // The smallest value that goes to a blob file.
  Must(db->Compact());
  Must(db->Backup(path + "-backups").status());
  Must(stock->Put("replaced", "second"));
  Must(stock->PutAt("price", 40, "5"));
  Must(db->Delete("deleted"));
  Must(db->DiscardBefore("price", 25));
  Must(db->Family("later").value()->Put("last", "in no backup"));
  std::raise(SIGKILL);
}

/// "KEY=VALUE " for each row.
std::string RowsOf(Database::Iterator row) {
  std::string text;
  for (row.SeekToFirst(); row.Valid(); row.Next()) text.append(row.key()).append("=").append(row.value()).append(" ");
  Must(row.status());
  return text;
}

void DumpEmbedded(const std::string& path) {
  const auto db = Database::OpenEncrypted(path, KeyFile(), {.create = false}).value();
  std::vector<std::string> names = db->Families().value();
  names.insert(names.begin(), "");
  for (const std::string& name : names) {
    const auto family = db->Family(name).value();
    std::cout << "family '" << name << "': " << Hex(RowsOf(family->Walk())) << '\n';
    for (const uint64_t version : {9, 10, 20, 30, 40}) {
      std::cout << "at " << version << ": " << RowsOf(family->WalkAt(version)) << '\n';
    }
  }
}

void RestoreEmbedded(const std::string& path) {
  Must(Database::RestoreEncrypted(path + "-backups", path + "-restored", KeyFile()));
}

/// `path` is an encrypted database.
void ExerciseKeys(const std::string& path) {
  ORRERY_ASSERT(Database::Open(path).code() == StatusCode::kWrongTarget);
  const std::string other(64, '7');
  ORRERY_ASSERT(Database::OpenEncrypted(path, {.text = other}).code() == StatusCode::kWrongTarget);
  const std::string rows = RowsOf(Database::OpenEncrypted(path, {.command = "cat master.key"}).value()->Walk());
  std::ifstream file("master.key");
  const std::string stored(std::istreambuf_iterator<char>(file), {});
  Must(Database::OpenEncrypted(path, {.text = other + "\n" + stored}).status());
  ORRERY_ASSERT(!rows.empty() && RowsOf(Database::OpenEncrypted(path, {.text = other}).value()->Walk()) == rows);
}

void ExerciseFamilies(Database& db) {
  const auto stock = db.Family("stock").value();
  Database::Transaction transaction = db.Begin();
  Must(transaction.Put("order", "apple"));
  Must(transaction.In(*stock).Put("apple", "2"));
  Must(transaction.Commit());
  const Database::Snapshot before = db.Now();
  ORRERY_ASSERT(*db.Get("apple") == std::nullopt && *db.Families() == std::vector<std::string>{"stock"});
  Must(stock->Clear());
  ORRERY_ASSERT(db.Families()->empty() && *before.In(*stock).Get("apple") == "2" && *db.Get("order") == "apple");
}

void ExerciseVersions(Database& db) {
  const DatabaseVersionedValue three{.version = 10, .value = "3"};
  Database::Transaction transaction = db.Begin();
  Must(transaction.PutAt("price", 10, "3"));
  Must(transaction.DeleteAt("price", 30));
  ORRERY_ASSERT(*transaction.GetAt("price", 29) == three);
  Must(transaction.Commit());
  const Database::Snapshot before = db.Now();
  Must(db.PutAt("price", 20, "4"));
  Must(db.DiscardBefore("price", 25));
  ORRERY_ASSERT(*db.GetAt("price", 15) == std::nullopt && *db.GetAt("price", 30) == std::nullopt);
  ORRERY_ASSERT(RowsOf(db.WalkAt(25, "p", "q")) == "price=4 ");
  ORRERY_ASSERT(*before.GetAt("price", 25) == three && RowsOf(before.WalkAt(25)) == "price=3 ");
}

void ExerciseStatistics(Database& db) {
  const auto counted = db.Family("counted").value();
  Must(counted->Put("large", std::string(64 << 10, 'v')));
  Must(db.Compact());
  constexpr uint64_t kReads = 2000;
  for (uint64_t i = 0; i < kReads; ++i) ORRERY_ASSERT(counted->Get("large").value().has_value());
  const DatabaseStatistics statistics = db.Statistics().value();
  const DatabaseStatistics::Family& family = statistics.families.at("counted");
  ORRERY_ASSERT(family.reads == kReads && family.writes == 1 && family.bytes > 0);
  const DatabaseStatistics::HotKey& hottest = statistics.hot_keys.at(0);
  ORRERY_ASSERT(hottest.family == "counted" && hottest.key == "large" && hottest.reads > hottest.writes);
  ORRERY_ASSERT(statistics.cache_hits > statistics.cache_misses && statistics.cache_hit_rate() > 0.5);
  ORRERY_ASSERT((statistics.filter_hit_rate() > 0) == (statistics.filter_hits > 0));
  ORRERY_ASSERT(statistics.filter_misses < kReads && statistics.refused == 0);
  ORRERY_ASSERT(statistics.file_bytes > 0 && statistics.large_value_bytes > statistics.large_value_garbage_bytes);
  ORRERY_ASSERT(statistics.unflushed_buffers == 0 && statistics.compaction_backlog_bytes == 0);
  ORRERY_ASSERT(statistics.buffered_bytes < orrery::DatabaseOptions().write_buffer_bytes);
}

/// Reads `key` until it is refused.
void AwaitBusy(const Database& db, std::string_view key) {
  const auto deadline = std::chrono::steady_clock::now() + 60s;
  while (db.Get(key).code() != StatusCode::kBusy) ORRERY_ASSERT(std::chrono::steady_clock::now() < deadline);
}

void ExerciseLimits(Database& db) {
  Must(db.LimitKey("order", 1));
  AwaitBusy(db, "order");
  Must(db.LimitKey("order", 0));
  ORRERY_ASSERT(*db.Get("order") == "apple" && db.Statistics()->refused == 1);
  db.LimitHotKeys(1);
  AwaitBusy(db, "order");
}

void ExerciseFaults(const std::string& path) {
  std::atomic<bool> is_full = false;
  const orrery::DatabaseFaults faults = [&](std::string_view operation, std::string_view /*path*/) {
    return is_full && operation == "write" ? Status(StatusCode::kNoSpace, "on purpose") : Status::Ok();
  };
  const auto db = Database::OpenWithFaults(path, faults).value();
  Must(db->Put("a", "1"));
  is_full = true;
  ORRERY_ASSERT(db->Put("a", "2").code() == StatusCode::kUnknownOutcome);
  ORRERY_ASSERT(db->Put("a", "3").code() == StatusCode::kNoSpace);
  ORRERY_ASSERT_THAT(db->failure().code() == StatusCode::kNoSpace, db->failure().ToString());
  ORRERY_ASSERT(*db->Get("a") == "1");
}

/// `path` is an encrypted database, which gets another master key.
void ExerciseEmbedded(const std::string& path) {
  ExerciseReasons();
  ExerciseKeys(path);
  ExerciseFaults(path + "-faulty");
  const auto db = Database::Open(path + "-new").value();
  ExerciseFamilies(*db);
  ExerciseVersions(*db);
  ExerciseStatistics(*db);
  ExerciseLimits(*db);
}

}  // namespace

int main(int argc, char** argv) {
  ORRERY_ASSERT(argc == 3);
  const std::map<std::string, void (*)(const std::string&)> modes = {
      {"feed-resume", ResumeFeed},     {"feed-exercise", ExerciseFeed},       {"embedded-kill", FillEmbeddedAndDie},
      {"embedded-dump", DumpEmbedded}, {"embedded-restore", RestoreEmbedded}, {"embedded-exercise", ExerciseEmbedded}};
  modes.at(argv[1])(argv[2]);
}
