#include "embedded/database.h"

#include <doctest/doctest.h>
#include <signal.h>
#include <spawn.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <thread>

#include "runtime/real/real_disk.h"
#include "runtime/real/test_folder.h"
#include "storage/store_ident.h"

// The database as people use it: threads, a real disk, processes that are killed.
namespace orrery {
namespace {

using std::chrono::milliseconds;
using Value = std::optional<std::string>;

std::unique_ptr<Database> Open(const std::string& path, const DatabaseOptions& options = {}) {
  Result<std::unique_ptr<Database>> database = Database::Open(path, options);
  REQUIRE_MESSAGE(database.ok(), database.status().ToString());
  return std::move(database).value();
}

std::string Pairs(Database::Iterator rows, bool forward = true) {
  std::string all;
  for (forward ? rows.SeekToFirst() : rows.SeekToLast(); rows.Valid(); forward ? rows.Next() : rows.Prev()) {
    all += std::string(rows.key()) + "=" + std::string(rows.value()) + " ";
  }
  CHECK(rows.status().ok());
  return all;
}

TEST_CASE("Database: what was written is there, also after the next open") {
  const TestFolder folder;
  {
    const auto db = Open(folder.path());
    CHECK(db->Put("a", "1").ok());
    CHECK(db->Put("b", "").ok());
    CHECK(db->Put("c", "3").ok());
    CHECK(db->Delete("c").ok());
    CHECK(db->Get("a").value() == Value("1"));
    CHECK(db->Get("b").value() == Value(""));
    CHECK(db->Get("c").value() == std::nullopt);
  }
  const auto db = Open(folder.path());
  CHECK(Pairs(db->Walk()) == "a=1 b= ");
  DatabaseBatch batch;
  batch.Put("a", "2");
  batch.Put("d", "4");
  batch.Delete("a");
  CHECK(db->Write(batch).ok());
  CHECK(Pairs(db->Walk()) == "b= d=4 ");
  CHECK(Pairs(db->Walk("c", "e"), false) == "d=4 ");
}

TEST_CASE("Database: a snapshot stays as it was, and is found again by its version") {
  const TestFolder folder;
  auto db = Open(folder.path());
  CHECK(db->Put("a", "1").ok());
  CHECK(db->Put("b", "1").ok());
  const Database::Snapshot before = db->Now();
  CHECK(db->Put("a", "2").ok());
  CHECK(db->Delete("b").ok());
  CHECK(db->Put("c", "2").ok());
  const DatabaseVersion version = before.version();
  const auto check = [](const Database::Snapshot& seen) {
    CHECK(Pairs(seen.Walk()) == "a=1 b=1 ");
    CHECK(Pairs(seen.Walk(), false) == "b=1 a=1 ");
    CHECK(seen.Get("c").value() == std::nullopt);
    CHECK(seen.Get("b").value() == Value("1"));
  };
  check(before);
  check(db->AsOf(version).value());
  CHECK(Pairs(db->Walk()) == "a=2 c=2 ");
  CHECK(db->AsOf(version + (uint64_t{1} << 40)).code() == StatusCode::kInvalidArgument);
  CHECK(Pairs(db->AsOf(1).value().Walk()).empty());
}

TEST_CASE("Database: keys expire") {
  const TestFolder folder;
  const auto db = Open(folder.path());
  CHECK(db->Put("short", "1", milliseconds(30)).ok());
  CHECK(db->Put("long", "1", std::chrono::hours(1)).ok());
  CHECK(db->Get("short").value() == Value("1"));
  std::this_thread::sleep_for(milliseconds(40));
  CHECK(db->Get("short").value() == std::nullopt);
  CHECK(Pairs(db->Walk()) == "long=1 ");
  CHECK(db->Put("short", "1", milliseconds(0)).code() == StatusCode::kInvalidArgument);
}

TEST_CASE("Transactions: of two that write one key, one fails; reads see their beginning and own writes") {
  const TestFolder folder;
  const auto db = Open(folder.path());
  CHECK(db->Put("a", "1").ok());
  CHECK(db->Put("z", "1").ok());
  Database::Transaction first = db->Begin();
  Database::Transaction second = db->Begin();
  CHECK(first.Put("a", "2").ok());
  CHECK(first.Put("m", "2").ok());
  CHECK(first.Delete("z").ok());
  CHECK(Pairs(first.Walk()) == "a=2 m=2 ");
  CHECK(Pairs(first.Walk(), false) == "m=2 a=2 ");
  CHECK(second.Put("a", "3").ok());
  CHECK(first.Commit().ok());
  CHECK(Pairs(second.Walk()) == "a=3 z=1 ");
  CHECK(second.Commit().code() == StatusCode::kConflict);
  CHECK(db->Get("a").value() == Value("2"));

  Database::Transaction reader = db->Begin();
  CHECK(reader.GetForUpdate("a").value() == Value("2"));
  const size_t savepoint = reader.Save();
  CHECK(reader.Put("n", "1").ok());
  CHECK(reader.Put("o", "1").ok());
  reader.ReturnTo(savepoint);
  CHECK(reader.Put("p", "1").ok());
  CHECK(db->Put("a", "4").ok());
  CHECK(reader.Commit().code() == StatusCode::kConflict);
  CHECK(Pairs(db->Walk()) == "a=4 m=2 ");
}

TEST_CASE("Transactions: threads move money, and none is lost") {
  constexpr int kAccounts = 8;
  constexpr int kTransfers = 200;
  const TestFolder folder;
  const auto db = Open(folder.path());
  for (int i = 0; i < kAccounts; ++i) CHECK(db->Put("account" + std::to_string(i), "100").ok());
  const auto total = [&](const Database::Snapshot& seen) {
    int sum = 0;
    Database::Iterator rows = seen.Walk("account", "account~");
    for (rows.SeekToFirst(); rows.Valid(); rows.Next()) sum += std::stoi(std::string(rows.value()));
    return sum;
  };
  std::atomic<int> errors = 0;
  std::atomic<bool> done = false;
  std::vector<std::thread> threads;
  for (int thread = 0; thread < 4; ++thread) {
    threads.emplace_back([&, thread] {
      for (int i = 0; i < kTransfers; ++i) {
        const std::string from = "account" + std::to_string((thread + i) % kAccounts);
        const std::string to = "account" + std::to_string((thread * 3 + i * 5 + 1) % kAccounts);
        if (from == to) continue;
        const Status moved = db->Atomically([&](Database::Transaction& txn) -> Status {
          ORRERY_ASSIGN_OR_RETURN(const Value had, txn.Get(from));
          ORRERY_ASSIGN_OR_RETURN(const Value has, txn.Get(to));
          ORRERY_RETURN_IF_ERROR(txn.Put(from, std::to_string(std::stoi(*had) - 1)));
          return txn.Put(to, std::to_string(std::stoi(*has) + 1));
        });
        if (!moved.ok()) ++errors;
      }
    });
  }
  std::thread auditor([&] {
    while (!done) {
      if (total(db->Now()) != kAccounts * 100) ++errors;
    }
  });
  for (std::thread& thread : threads) thread.join();
  done = true;
  auditor.join();
  CHECK(errors == 0);
  CHECK(total(db->Now()) == kAccounts * 100);
}

TEST_CASE("Open: one process has a folder; those of others are refused") {
  const TestFolder folder;
  const auto db = Open(folder.path());
  const Result<std::unique_ptr<Database>> again = Database::Open(folder.path());
  CHECK(again.code() == StatusCode::kAlreadyExists);
  CHECK(again.status().message().find(std::to_string(::getpid())) != std::string_view::npos);

  const TestFolder other;
  std::ofstream(other.path() + "/letter.txt") << "dear";
  const Result<std::unique_ptr<Database>> foreign = Database::Open(other.path());
  CHECK(foreign.code() == StatusCode::kInvalidArgument);
  CHECK(foreign.status().message().find("letter.txt") != std::string_view::npos);
  CHECK(!std::filesystem::exists(other.path() + "/process.lock"));

  const TestFolder cluster;
  const std::atomic<bool> ended = false;
  RealDisk disk(cluster.path(), &ended);
  CHECK(WriteStoreIdent(disk, {.cluster = "shop", .store = StoreId(3), .incarnation = Incarnation(1)}).ok());
  const Result<std::unique_ptr<Database>> of_store = Database::Open(cluster.path());
  CHECK(of_store.code() == StatusCode::kWrongTarget);
  CHECK(of_store.status().message().find("store 3 of cluster \"shop\"") != std::string_view::npos);

  CHECK(Database::Open(other.path() + "/none", {.create = false}).code() == StatusCode::kNotFound);
  CHECK(Database::Open("").code() == StatusCode::kInvalidArgument);
  CHECK(Database::Open(folder.path(), {.cache_bytes = 1}).code() == StatusCode::kInvalidArgument);
}

TEST_CASE("Readers outlive the database, and the folder is free once they are gone") {
  const TestFolder folder;
  auto db = Open(folder.path());
  CHECK(db->Put("a", "1").ok());
  std::optional<Database::Snapshot> left = db->Now();
  Database::Transaction late = db->Begin();
  CHECK(late.Put("a", "2").ok());
  db.reset();
  CHECK(left->Get("a").value() == Value("1"));
  CHECK(late.Commit().code() == StatusCode::kClosed);
  CHECK(Database::Open(folder.path()).code() == StatusCode::kAlreadyExists);
  left.reset();
  { const Database::Transaction gone = std::move(late); }
  CHECK(Open(folder.path())->Get("a").value() == Value("1"));
}

/// Runs this program again with only the test case "child: `name`", which gets `path` as ORRERY_CHILD_PATH and `output`
/// as descriptor kChildOutput. A plain fork would copy locks that RocksDB's threads hold, but not the threads.
constexpr int kChildOutput = 100;
pid_t StartChild(const std::string& name, const std::string& path, int output = STDERR_FILENO) {
  std::string words[] = {"/proc/self/exe", "--no-skip", "--test-case=child: " + name, "ORRERY_CHILD_PATH=" + path};
  char* const arguments[] = {words[0].data(), words[1].data(), words[2].data(), nullptr};
  std::vector<char*> variables = {words[3].data()};
  for (char** variable = environ; *variable != nullptr; ++variable) variables.push_back(*variable);
  variables.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, output, kChildOutput);
  pid_t child = 0;
  const int error = ::posix_spawn(&child, arguments[0], &actions, nullptr, arguments, variables.data());
  ::posix_spawn_file_actions_destroy(&actions);
  REQUIRE(error == 0);
  return child;
}

std::string ChildPath() {
  const char* path = std::getenv("ORRERY_CHILD_PATH");
  REQUIRE(path != nullptr);
  return path;
}

/// Writes numbers from several threads until it is killed, and tells each that was acknowledged.
[[noreturn]] void WriteUntilKilled(const std::string& path, int acknowledged) {
  Result<std::unique_ptr<Database>> db = Database::Open(path);
  if (!db.ok()) ::_exit(1);
  std::vector<std::thread> threads;
  for (char thread = 'a'; thread < 'e'; ++thread) {
    threads.emplace_back([&, thread] {
      for (uint32_t i = 0;; ++i) {
        const std::string key = std::string(1, thread) + std::to_string(i);
        if (!(*db)->Put(key, "value of " + key).ok()) ::_exit(2);
        const std::string line = key + "\n";
        if (::write(acknowledged, line.data(), line.size()) < 0) ::_exit(3);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  ::_exit(0);
}

TEST_CASE("child: write until killed" * doctest::skip()) {
  WriteUntilKilled(ChildPath(), kChildOutput);
}

TEST_CASE("Durability: nothing acknowledged is lost by kill -9") {
  const TestFolder folder;
  size_t found = 0;
  for (int round = 0; round < 3; ++round) {
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    const pid_t child = StartChild("write until killed", folder.path(), ends[1]);
    ::close(ends[1]);
    std::string told;
    char piece[4096];
    while (told.size() < 4000) {
      const ssize_t got = ::read(ends[0], piece, sizeof(piece));
      REQUIRE(got > 0);
      told.append(piece, static_cast<size_t>(got));
    }
    ::kill(child, SIGKILL);
    for (ssize_t got = 1; got > 0;) {
      got = ::read(ends[0], piece, sizeof(piece));
      if (got > 0) told.append(piece, static_cast<size_t>(got));
    }
    ::close(ends[0]);
    int status = 0;
    ::waitpid(child, &status, 0);
    const auto db = Open(folder.path());
    for (size_t begin = 0, end = 0; (end = told.find('\n', begin)) != std::string::npos; begin = end + 1) {
      const std::string key = told.substr(begin, end - begin);
      if (db->Get(key).value() != Value("value of " + key)) FAIL(key);
      ++found;
    }
  }
  CHECK(found > 1000);
}

/// 0: all as it should be; else the line that found something else.
int FillTheDisk(const std::string& path) {
  Result<std::unique_ptr<Database>> db = Database::Open(path, {.write_buffer_bytes = 1 << 20});
  if (!db.ok()) return __LINE__;
  ::signal(SIGXFSZ, SIG_IGN);
  const rlimit limit{.rlim_cur = 200'000, .rlim_max = RLIM_INFINITY};
  if (::setrlimit(RLIMIT_FSIZE, &limit) != 0) return __LINE__;
  Status status;
  int written = 0;
  for (; status.ok(); ++written) status = (*db)->Put("key" + std::to_string(written), std::string(1000, 'v'));
  if (written < 10) return __LINE__;
  if (status.code() != StatusCode::kUnknownOutcome) return __LINE__;
  if ((*db)->Put("more", "").code() != StatusCode::kIoError) return __LINE__;
  if ((*db)->failure().code() != StatusCode::kIoError) return __LINE__;
  if ((*db)->Get("key0").value() != Value(std::string(1000, 'v'))) return __LINE__;
  db->reset();
  const rlimit none{.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
  if (::setrlimit(RLIMIT_FSIZE, &none) != 0) return __LINE__;
  db = Database::Open(path);
  if (!db.ok()) return __LINE__;
  for (int i = 0; i < written - 1; ++i) {
    if (!(*db)->Get("key" + std::to_string(i)).value()) return __LINE__;
  }
  return (*db)->Put("more", "").ok() ? 0 : __LINE__;
}

constexpr int kDiskWasFilled = 42;  // Not 0, which a child without such a test case would return too.

TEST_CASE("child: fill the disk" * doctest::skip()) {
  const int line = FillTheDisk(ChildPath());
  if (line != 0) std::fprintf(stderr, "FillTheDisk failed at line %d\n", line);
  ::_exit(line == 0 ? kDiskWasFilled : 1);
}

TEST_CASE("A disk that takes no more: the write says so, readers go on, and the next open has everything") {
  const TestFolder folder;
  const pid_t child = StartChild("fill the disk", folder.path());
  int status = 0;
  ::waitpid(child, &status, 0);
  CHECK(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == kDiskWasFilled);
}

}  // namespace
}  // namespace orrery
