#include <doctest/doctest.h>

#include <cstdlib>
#include <map>
#include <set>
#include <thread>

#include "api/limits.h"
#include "embedded/database.h"
#include "runtime/base/random.h"
#include "runtime/real/test_folder.h"

// Seeded sequences of every public call, with boundary values, checked against std::map. Snapshots, transactions and
// iterators are used in any order, also after their owner has ended. ORRERY_PROPERTY_SEEDS sets the number of seeds.
namespace orrery {
namespace {

using Millis = std::chrono::milliseconds;
using Rows = std::map<std::string, std::string>;
using MaybeText = std::optional<std::string>;

constexpr StatusCode kOk = StatusCode::kOk;
constexpr StatusCode kInvalid = StatusCode::kInvalidArgument;
constexpr Millis kLongestTtl(INT64_MAX / 4);

StatusCode CodeOfKey(const std::string& key) {
  if (key.empty()) return kInvalid;
  return key.size() > kKeyBytesMax ? StatusCode::kTooLarge : kOk;
}

void CheckRead(const Result<MaybeText>& read, const Rows& rows, const std::string& key) {
  REQUIRE(read.code() == CodeOfKey(key));
  if (read.ok()) REQUIRE(*read == (rows.contains(key) ? MaybeText(rows.at(key)) : std::nullopt));
}

/// A put or a delete; at most one of its parts is invalid.
struct ModelWrite {
  std::string key;
  MaybeText value;
  std::optional<Millis> ttl;
  StatusCode code = kOk;

  template <class Target>
  auto SendTo(Target& target) const {
    if (!value) return target.Delete(key);
    return ttl ? target.Put(key, *value, *ttl) : target.Put(key, *value);
  }
  void ApplyTo(Rows& rows) const {
    rows.erase(key);
    if (value) rows[key] = *value;
  }
};

struct ModelSnapshot {
  Database::Snapshot real;
  std::shared_ptr<Rows> rows;
  uint64_t commits = 0;
};

struct ModelTransaction {
  Database::Transaction real;
  Rows base;
  std::shared_ptr<Rows> rows;
  uint64_t commits = 0;
  std::vector<ModelWrite> writes = {};
  std::set<std::string> relied_on = {};
  std::vector<std::pair<size_t, size_t>> savepoints = {};  ///< With the number of writes then.
  bool writable = true;
};

struct ModelIterator {
  Database::Iterator real;
  std::shared_ptr<Rows> rows;
  std::string begin;
  std::string end;
  MaybeText at = {};

  /// Goes to the first or last row within the bounds that `wanted` accepts.
  void Find(bool first, const std::function<bool(const std::string&)>& wanted) {
    MaybeText found;
    for (const auto& [key, value] : *rows) {
      if (key >= begin && (end.empty() || key < end) && wanted(key) && !(first && found)) found = key;
    }
    at = found;
  }
};

class DatabaseModel {
 public:
  explicit DatabaseModel(uint64_t seed) : random_(seed) {}

  /// Opens the database, uses it, closes it, and uses what outlives it.
  void RunSession() {
    options_.sync = random_.Chance(0.1);
    options_.retention = OneOf<Millis>({Millis(0), Millis(86'400'000), Millis(int64_t{1} << 58), Millis::max()});
    options_.cache_bytes = OneOf<uint64_t>({1 << 20, uint64_t{1} << 40, UINT64_MAX});
    options_.write_buffer_bytes = OneOf<uint64_t>({64 << 10, 1 << 20});
    auto opened = Database::Open(folder_.path(), options_);
    REQUIRE(opened.status().ToString() == "OK");
    db_ = std::move(opened).value();
    options_.create = false;
    for (int step = 0; step < 2500; ++step) random_.Chance(0.15) ? UseDatabase() : UseHandle();
    REQUIRE(db_->failure().ok());
    db_.reset();
    for (int step = 0; step < 200; ++step) UseHandle();
    transactions_.clear();
    snapshots_.clear();
    for (int step = 0; step < 50; ++step) UseHandle();
    iterators_.clear();
  }

 private:
  template <class T>
  T OneOf(std::initializer_list<T> choices) {
    return choices.begin()[random_.Below(choices.size())];
  }
  template <class T>
  T& AnyOf(std::vector<T>& pool) {
    return pool[random_.Below(pool.size())];
  }
  template <class T>
  void Keep(std::vector<T>& pool, T handle) {
    if (pool.size() < 3) return pool.push_back(std::move(handle));
    AnyOf(pool) = std::move(handle);
  }

  std::string Key() {
    using namespace std::string_literals;
    return OneOf({""s, "\0"s, "a"s, "a\0"s, "c"s, "eight by"s, "eight by\0"s, "m"s, "u/newest"s, "x"s, "z"s, "\xff"s,
                  std::string(kKeyBytesMax, '\xff'), std::string(kKeyBytesMax + 1, 'k')});
  }

  ModelWrite DrawWrite() {
    ModelWrite write{.key = Key()};
    write.code = CodeOfKey(write.key);
    if (random_.Chance(0.3)) return write;
    random_.Fill(write.value.emplace(), random_.Chance(0.02) ? 32 << 10 : OneOf<size_t>({0, 1, 9}));
    if (write.code != kOk || random_.Chance(0.7)) return write;
    write.ttl =
        OneOf({Millis::min(), Millis(-1), Millis(86'400'000), kLongestTtl, kLongestTtl + Millis(1), Millis::max()});
    if (*write.ttl < Millis(0) || *write.ttl > kLongestTtl) write.code = kInvalid;
    return write;
  }

  void Committed(const std::vector<ModelWrite>& writes) {
    for (const ModelWrite& write : writes) {
      write.ApplyTo(rows_);
      changed_at_[write.key] = ++commits_;
    }
  }

  template <class Source>
  void Walk(const Source& source, std::shared_ptr<Rows> rows) {
    const std::string begin = random_.Chance(0.4) ? "" : Key();
    const std::string end = random_.Chance(0.4) ? "" : Key();
    Keep(iterators_, {source.Walk(begin, end), std::move(rows), begin, end});
  }

  void UseDatabase() {
    const ModelWrite write = DrawWrite();
    switch (random_.Below(8)) {
      case 0: return CheckRead(db_->Get(write.key), rows_, write.key);
      case 1: return WriteBatch();
      case 2: return Keep(snapshots_, {db_->Now(), std::make_shared<Rows>(rows_), commits_});
      case 3: return Walk(*db_, std::make_shared<Rows>(rows_));
      case 4: return Keep(transactions_, {db_->Begin(), rows_, std::make_shared<Rows>(rows_), commits_});
      case 5: return ReadThePast();
      case 6: REQUIRE(write.SendTo(*db_).code() == write.code); break;
      default:
        const Status status = db_->Atomically([&](Database::Transaction& transaction) {
          ORRERY_RETURN_IF_ERROR(write.SendTo(transaction));
          return random_.Chance(0.2) ? transaction.Commit() : Status::Ok();
        });
        REQUIRE(status.code() == write.code);
    }
    if (write.code == kOk) Committed({write});
  }

  void WriteBatch() {
    DatabaseBatch batch;
    std::vector<ModelWrite> writes(random_.Below(5));
    StatusCode code = kOk;
    for (ModelWrite& write : writes) {
      write = DrawWrite();
      write.SendTo(batch);
      if (code == kOk) code = write.code;
    }
    REQUIRE(batch.empty() == writes.empty());
    REQUIRE(db_->Write(batch).code() == code);
    if (code == kOk) Committed(writes);
  }

  void ReadThePast() {
    using Time = std::chrono::system_clock::time_point;
    const auto never = OneOf<uint64_t>({0, UINT64_MAX, Database::AtTime(Time::min()), Database::AtTime(Time::max())});
    REQUIRE(db_->AsOf(never).code() == kInvalid);
    if (snapshots_.empty()) return;
    ModelSnapshot& snapshot = AnyOf(snapshots_);
    const Result<Database::Snapshot> again = db_->AsOf(snapshot.real.version());
    REQUIRE(again.ok() == (options_.retention > Millis(0) || snapshot.commits == commits_));
    if (again.ok()) snapshot.real = *again;
  }

  void UseHandle() {
    if (!iterators_.empty() && random_.Chance(0.6)) return Move(AnyOf(iterators_));
    if (!transactions_.empty() && random_.Chance(0.8)) return UseTransaction(AnyOf(transactions_));
    if (snapshots_.empty()) return;
    const ModelSnapshot& snapshot = AnyOf(snapshots_);
    const std::string key = Key();
    CheckRead(snapshot.real.Get(key), *snapshot.rows, key);
    if (random_.Chance(0.2)) Walk(snapshot.real, snapshot.rows);
  }

  void UseTransaction(ModelTransaction& transaction) {
    const ModelWrite write = DrawWrite();
    switch (random_.Below(14)) {
      case 0: return CheckRead(transaction.real.Get(write.key), *transaction.rows, write.key);
      case 1: return Walk(transaction.real, transaction.rows);
      case 2: transaction.savepoints.emplace_back(transaction.real.Save(), transaction.writes.size()); return;
      case 3: return ReturnToSavepoint(transaction);
      case 4: return Commit(transaction);
      case 5: {
        const Result<MaybeText> read = transaction.real.GetForUpdate(write.key);
        transaction.relied_on.insert(write.key);
        if (transaction.writable) return CheckRead(read, *transaction.rows, write.key);
        REQUIRE(read.code() == kInvalid);
        return;
      }
      default: break;
    }
    const Status status = write.SendTo(transaction.real);
    REQUIRE(status.code() == (transaction.writable ? write.code : kInvalid));
    if (!status.ok()) return;
    write.ApplyTo(*transaction.rows);
    transaction.writes.push_back(write);
  }

  void ReturnToSavepoint(ModelTransaction& transaction) {
    if (random_.Chance(0.1)) {
      transaction.real.ReturnTo(OneOf<size_t>({transaction.real.Save() + 1, SIZE_MAX}));
      transaction.writable = false;
    }
    if (transaction.savepoints.empty()) return;
    transaction.savepoints.resize(1 + random_.Below(transaction.savepoints.size()));
    transaction.real.ReturnTo(transaction.savepoints.back().first);
    if (!transaction.writable) return;
    transaction.writes.resize(transaction.savepoints.back().second);
    *transaction.rows = transaction.base;
    for (const ModelWrite& write : transaction.writes) write.ApplyTo(*transaction.rows);
  }

  StatusCode CodeOfCommit(const ModelTransaction& transaction) {
    if (!transaction.writable) return kInvalid;
    if (transaction.writes.empty()) return kOk;
    if (db_ == nullptr) return StatusCode::kClosed;
    std::set<std::string> keys = transaction.relied_on;
    for (const ModelWrite& write : transaction.writes) keys.insert(write.key);
    for (const std::string& key : keys) {
      if (changed_at_[key] > transaction.commits) return StatusCode::kConflict;
    }
    return kOk;
  }

  void Commit(ModelTransaction& transaction) {
    const Status status = transaction.real.Commit();
    REQUIRE(status.code() == CodeOfCommit(transaction));
    transaction.writable = false;
    if (status.ok()) Committed(transaction.writes);
  }

  void Move(ModelIterator& it) {
    const bool forward = random_.Chance(0.5);
    if (random_.Chance(0.15)) {
      forward ? it.real.SeekToFirst() : it.real.SeekToLast();
      it.Find(forward, [](const std::string&) { return true; });
    } else if (random_.Chance(0.35)) {
      const bool own_key = random_.Chance(0.2);
      const std::string target = own_key ? it.at.value_or("") : Key();
      const std::string_view view = own_key ? it.real.key() : std::string_view(target);
      forward ? it.real.Seek(view) : it.real.SeekForPrev(view);
      it.Find(forward, [&](const std::string& key) { return forward ? key >= target : key <= target; });
    } else {
      forward ? it.real.Next() : it.real.Prev();
      it.Find(forward, [&](const std::string& key) { return it.at && (forward ? key > *it.at : key < *it.at); });
    }
    REQUIRE(it.real.status().ok());
    REQUIRE(it.real.Valid() == it.at.has_value());
    REQUIRE(std::string(it.real.key()) == it.at.value_or(""));
    REQUIRE(std::string(it.real.value()) == (it.at ? it.rows->at(*it.at) : ""));
  }

  Random random_;
  TestFolder folder_;
  DatabaseOptions options_;
  std::unique_ptr<Database> db_;
  Rows rows_;
  uint64_t commits_ = 0;
  std::map<std::string, uint64_t> changed_at_;
  std::vector<ModelSnapshot> snapshots_;
  std::vector<ModelTransaction> transactions_;
  std::vector<ModelIterator> iterators_;
};

TEST_CASE("Database properties: any sequence of calls behaves like a map") {
  const char* const seeds = std::getenv("ORRERY_PROPERTY_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  for (uint64_t seed = 1; seed <= (seeds != nullptr ? std::stoull(seeds) : 8); ++seed) {
    CAPTURE(seed);
    DatabaseModel model(seed);
    for (int session = 0; session < 3; ++session) model.RunSession();
  }
}

TEST_CASE("Database properties: options and paths out of range are refused") {
  const TestFolder folder;
  const DatabaseOptions wrong[] = {{.retention = Millis::min()}, {.retention = Millis(-1)},
                                   {.cache_bytes = 0},           {.cache_bytes = (1 << 20) - 1},
                                   {.write_buffer_bytes = 0},    {.write_buffer_bytes = UINT64_MAX}};
  for (const DatabaseOptions& options : wrong) CHECK(Database::Open(folder.path(), options).code() == kInvalid);
  for (const std::string& path :
       {std::string(), folder.path() + "/a" + '\0' + "b", folder.path() + std::string(5000, 'p')}) {
    CHECK(Database::Open(path).code() == kInvalid);
  }
}

TEST_CASE("Database properties: the largest value and the shortest TTL work in every way of writing") {
  const TestFolder folder;
  const auto db = Database::Open(folder.path(), {.retention = Millis(1), .write_buffer_bytes = 64 << 10}).value();
  const auto write_all = [&](const std::string& value, Millis ttl) {
    DatabaseBatch batch;
    batch.Put("b", value, ttl);
    return std::vector{db->Put("p", value, ttl).code(), db->Write(batch).code(),
                       db->Atomically([&](auto& transaction) { return transaction.Put("t", value, ttl); }).code()};
  };
  const std::string largest(kValueBytesMax, 'v');
  CHECK(write_all(largest, kLongestTtl) == std::vector(3, kOk));
  CHECK(write_all(largest + 'v', kLongestTtl) == std::vector(3, StatusCode::kTooLarge));
  for (const char* key : {"p", "b", "t"}) CHECK(db->Get(key).value() == MaybeText(largest));
  CHECK(write_all("", Millis(0)) == std::vector{kInvalid, kOk, kInvalid});
  CHECK(write_all("", Millis(1)) == std::vector(3, kOk));
  std::this_thread::sleep_for(Millis(5));
  CHECK(db->Put("later", "").ok());
  for (const char* key : {"p", "b", "t"}) CHECK_FALSE(db->Get(key).value().has_value());
}

TEST_CASE("Database properties: moved-from objects and an empty function give errors") {
  const TestFolder folder;
  const auto db = Database::Open(folder.path()).value();
  CHECK(db->Atomically(nullptr).code() == kInvalid);
  std::vector<Database::Iterator> iterators;
  iterators.push_back(db->Walk());
  const auto snapshot = std::make_unique<Database::Snapshot>(db->Now());
  const auto transaction = std::make_unique<Database::Transaction>(db->Begin());
  const std::tuple owners(std::move(iterators[0]), std::move(*snapshot), std::move(*transaction));
  // NOLINTBEGIN(clang-analyzer-cplusplus.Move)
  CHECK(snapshot->version() == 0);
  transaction->ReturnTo(transaction->Save());
  for (const Status& status : {snapshot->Get("k").status(), transaction->Get("k").status(),
                               transaction->GetForUpdate("k").status(), transaction->Put("k", ""),
                               transaction->Put("k", "", Millis(1)), transaction->Delete("k"), transaction->Commit()}) {
    CHECK(status.code() == kInvalid);
  }
  iterators.push_back(snapshot->Walk());
  iterators.push_back(transaction->Walk());
  // NOLINTEND(clang-analyzer-cplusplus.Move)
  for (Database::Iterator& it : iterators) {
    it.SeekToFirst();
    it.SeekToLast();
    it.Seek(it.key());
    it.SeekForPrev(it.value());
    it.Next();
    it.Prev();
    CHECK_FALSE(it.Valid());
    CHECK(it.status().code() == kInvalid);
  }
}

}  // namespace
}  // namespace orrery
