#include <fmt/core.h>
#include <rocksdb/db.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <chrono>
#include <cmath>
#include <filesystem>
#include <thread>

#include "embedded/database.h"
#include "runtime/base/bytes.h"
#include "runtime/base/random.h"
#include "storage/rocks/rocks_options.h"

// YCSB's workloads A to F on an embedded database and on RocksDB alone, with the same buffers, cache, files and
// filters, and every write synced. In turns; ci/bench embedded runs it.
namespace {

using orrery::Bytes;
using orrery::Random;
using Clock = std::chrono::steady_clock;

struct Arguments {
  std::string directory;
  uint64_t records = 200'000;
  uint32_t threads = 16;
  uint32_t rounds = 3;
  double seconds = 3;
  bool sync = true;
  uint64_t retention_ms = 600'000;
};

constexpr uint64_t kValueBytes = 1000;
constexpr uint64_t kScanMax = 100;

[[noreturn]] void Die(const std::string& what) {
  fmt::print(stderr, "embedded_ycsb: {}\n", what);
  std::exit(1);
}

Bytes KeyOf(uint64_t record) {
  return fmt::format("user{:020}", orrery::Mix64(record));
}

/// What both are asked. Fails by ending the program.
class Store {
 public:
  virtual ~Store() = default;
  virtual void Load(const std::vector<std::pair<Bytes, Bytes>>& rows) = 0;
  virtual void Read(const Bytes& key) = 0;
  virtual void Write(const Bytes& key, const Bytes& value) = 0;
  virtual uint64_t Scan(const Bytes& from, uint64_t rows) = 0;
};

class Orrery final : public Store {
 public:
  Orrery(const std::string& path, const Arguments& arguments) {
    orrery::DatabaseOptions options{.sync = arguments.sync};
    options.retention = std::chrono::milliseconds(arguments.retention_ms);
    auto opened = orrery::Database::Open(path, options);
    if (!opened.ok()) Die(opened.status().ToString());
    db_ = std::move(opened).value();
  }
  void Load(const std::vector<std::pair<Bytes, Bytes>>& rows) override {
    orrery::DatabaseBatch batch;
    for (const auto& [key, value] : rows) batch.Put(key, value);
    Check(db_->Write(batch));
  }
  void Read(const Bytes& key) override { Check(db_->Get(key).status()); }
  void Write(const Bytes& key, const Bytes& value) override { Check(db_->Put(key, value)); }
  uint64_t Scan(const Bytes& from, uint64_t rows) override {
    uint64_t bytes = 0;
    orrery::Database::Iterator row = db_->Walk();
    for (row.Seek(from); row.Valid() && rows > 0; row.Next(), --rows) bytes += row.value().size();
    Check(row.status());
    return bytes;
  }

 private:
  static void Check(const orrery::Status& status) {
    if (!status.ok()) Die(status.ToString());
  }
  std::unique_ptr<orrery::Database> db_;
};

class Rocks final : public Store {
 public:
  Rocks(const std::string& path, const Arguments& arguments) {
    const orrery::DatabaseOptions defaults;
    orrery::EngineOptions engine;
    engine.block_cache_bytes = defaults.cache_bytes;
    engine.write_buffer_bytes = defaults.write_buffer_bytes;
    const rocksdb::ColumnFamilyOptions family =
        orrery::MakeFamilyOptions(engine, orrery::ColumnFamily::kData, orrery::MakeBlockCache(engine));
    rocksdb::DBOptions options;  // Its own, for writes by many threads.
    options.create_if_missing = true;
    options.max_background_jobs = engine.background_jobs;
    options.max_open_files = -1;
    options.max_total_wal_size = defaults.write_buffer_bytes * 4;
    rocksdb::DB* opened = nullptr;
    Check(rocksdb::DB::Open(rocksdb::Options(options, family), path, &opened));
    db_.reset(opened);
    write_.sync = arguments.sync;
  }
  void Load(const std::vector<std::pair<Bytes, Bytes>>& rows) override {
    rocksdb::WriteBatch batch;
    for (const auto& [key, value] : rows) Check(batch.Put(key, value));
    Check(db_->Write(write_, &batch));
  }
  void Read(const Bytes& key) override {
    std::string value;
    const rocksdb::Status status = db_->Get({}, key, &value);
    if (!status.IsNotFound()) Check(status);
  }
  void Write(const Bytes& key, const Bytes& value) override { Check(db_->Put(write_, key, value)); }
  uint64_t Scan(const Bytes& from, uint64_t rows) override {
    uint64_t bytes = 0;
    const std::unique_ptr<rocksdb::Iterator> row(db_->NewIterator({}));
    for (row->Seek(from); row->Valid() && rows > 0; row->Next(), --rows) bytes += row->value().size();
    Check(row->status());
    return bytes;
  }

 private:
  static void Check(const rocksdb::Status& status) {
    if (!status.ok()) Die(status.ToString());
  }
  std::unique_ptr<rocksdb::DB> db_;
  rocksdb::WriteOptions write_;
};

/// Popular records are asked for more often, with exponent 0.99: YCSB's generator (Gray et al., "Quickly Generating
/// Billion-Record Synthetic Databases", SIGMOD 1994).
class Zipf {
 public:
  explicit Zipf(uint64_t count) : count_(static_cast<double>(count)) {
    for (uint64_t i = 1; i <= count; ++i) zeta_ += 1 / std::pow(static_cast<double>(i), kTheta);
    const double first_two = 1 + std::pow(0.5, kTheta);
    eta_ = (1 - std::pow(2 / count_, 1 - kTheta)) / (1 - first_two / zeta_);
  }
  uint64_t Draw(Random& random) const {
    const double share = static_cast<double>(random.NextU64() >> 11) * 0x1p-53;
    if (share * zeta_ < 1) return 0;
    if (share * zeta_ < 1 + std::pow(0.5, kTheta)) return 1;
    return static_cast<uint64_t>((count_ - 1) * std::pow(eta_ * share - eta_ + 1, 1 / (1 - kTheta)));
  }

 private:
  static constexpr double kTheta = 0.99;
  double count_;
  double zeta_ = 0;
  double eta_ = 0;
};

/// Shares of operations in percent.
struct Workload {
  const char* name;
  int reads;
  int updates;
  int inserts;
  int scans;
  int modifies;  ///< Read, then write.
  bool latest = false;
};
constexpr Workload kWorkloads[] = {
    {"write", 0, 100, 0, 0, 0},  {"A", 50, 50, 0, 0, 0}, {"B", 95, 5, 0, 0, 0},  {"C", 100, 0, 0, 0, 0},
    {"D", 95, 0, 5, 0, 0, true}, {"E", 0, 0, 5, 95, 0},  {"F", 50, 0, 0, 0, 50},
};

void RunOperation(Store& store, const Workload& workload, const Zipf& zipf, std::atomic<uint64_t>& records,
                  Random& random, const Bytes& value) {
  const uint64_t rank = zipf.Draw(random);
  const uint64_t known = records.load(std::memory_order_relaxed);
  const uint64_t record = workload.latest ? known - 1 - std::min(rank, known - 1) : rank;
  int kind = static_cast<int>(random.Below(100));
  if ((kind -= workload.reads) < 0) return store.Read(KeyOf(record));
  if ((kind -= workload.updates) < 0) return store.Write(KeyOf(record), value);
  if ((kind -= workload.inserts) < 0) return store.Write(KeyOf(records.fetch_add(1)), value);
  if ((kind -= workload.scans) < 0) {
    store.Scan(KeyOf(record), 1 + random.Below(kScanMax));
    return;
  }
  store.Read(KeyOf(record));
  store.Write(KeyOf(record), value);
}

/// Operations a second of all threads together.
double Measure(Store& store, const Workload& workload, const Zipf& zipf, std::atomic<uint64_t>& records,
               const Arguments& arguments, uint64_t seed) {
  std::atomic<uint64_t> done = 0;
  const auto begin = Clock::now();
  const auto end =
      begin + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(arguments.seconds));
  std::vector<std::thread> threads;
  for (uint32_t thread = 0; thread < arguments.threads; ++thread) {
    threads.emplace_back([&, thread] {
      Random random = Random(seed).Split(workload.name).Split(thread);
      Bytes value;
      random.Fill(value, kValueBytes);
      uint64_t own = 0;
      for (; Clock::now() < end; ++own) RunOperation(store, workload, zipf, records, random, value);
      done += own;
    });
  }
  for (std::thread& thread : threads) thread.join();
  return static_cast<double>(done) / std::chrono::duration<double>(Clock::now() - begin).count();
}

void LoadRecords(Store& store, uint64_t records) {
  constexpr uint64_t kBatch = 1000;
  Random random(1);
  for (uint64_t first = 0; first < records; first += kBatch) {
    std::vector<std::pair<Bytes, Bytes>> rows;
    for (uint64_t record = first; record < std::min(first + kBatch, records); ++record) {
      rows.emplace_back(KeyOf(record), Bytes());
      random.Fill(rows.back().second, kValueBytes);
    }
    store.Load(rows);
  }
}

double Median(std::vector<double> figures) {
  std::sort(figures.begin(), figures.end());
  return figures[figures.size() / 2];
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App app("YCSB's workloads on an embedded database and on RocksDB alone, in turns");
  Arguments arguments;
  app.add_option("directory", arguments.directory, "Made, and removed at the end")->required();
  app.add_option("--records", arguments.records)->check(CLI::Range(1000, 100'000'000));
  app.add_option("--threads", arguments.threads)->check(CLI::Range(1, 1024));
  app.add_option("--rounds", arguments.rounds)->check(CLI::Range(1, 99));
  app.add_option("--seconds", arguments.seconds)->check(CLI::PositiveNumber);
  app.add_option("--sync", arguments.sync);
  app.add_option("--retention-ms", arguments.retention_ms);
  CLI11_PARSE(app, argc, argv);

  std::filesystem::create_directories(arguments.directory);
  {
    Orrery ours(arguments.directory + "/orrery", arguments);
    Rocks rocks(arguments.directory + "/rocksdb", arguments);
    LoadRecords(ours, arguments.records);
    LoadRecords(rocks, arguments.records);
    const Zipf zipf(arguments.records);
    std::atomic<uint64_t> our_records = arguments.records;
    std::atomic<uint64_t> rocks_records = arguments.records;
    for (const Workload& workload : kWorkloads) {
      std::vector<double> our_figures;
      std::vector<double> rocks_figures;
      for (uint32_t round = 0; round < arguments.rounds; ++round) {
        for (const bool first : {true, false}) {
          const bool is_ours = first == (round % 2 == 0);
          Store& store = is_ours ? static_cast<Store&>(ours) : rocks;
          (is_ours ? our_figures : rocks_figures)
              .push_back(Measure(store, workload, zipf, is_ours ? our_records : rocks_records, arguments, round));
        }
      }
      fmt::print("{{\"workload\": \"{}\", \"orrery\": {:.0f}, \"rocksdb\": {:.0f}, \"share\": {:.3f}}}\n",
                 workload.name, Median(our_figures), Median(rocks_figures),
                 Median(our_figures) / Median(rocks_figures));
      std::fflush(stdout);
    }
  }
  std::filesystem::remove_all(arguments.directory);
  return 0;
}
