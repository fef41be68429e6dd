// Written against the headers of release 00001bd. It must compile and run unchanged with every later one.
//
//   program_00001bd fill|dump|exercise STORES
//   program_00001bd embedded-fill|embedded-kill|embedded-dump DIRECTORY

#include <csignal>
#include <map>

#include "client/pd_client.h"
#include "client/transaction.h"
#include "embedded/database.h"
#include "tests/releases/program.h"

namespace orrery::releases {
namespace {

constexpr uint64_t kFiftyYearsS = uint64_t{50} * 365 * 24 * 3600;

struct Clients {
  explicit Clients(Connection& c)
      : options{.stores = c.stores, .attempt_timeout = seconds(10)},
        kv(c.runtime, c.rpc, options),
        pd(c.runtime, c.rpc, c.stores),
        transactions(c.runtime, c.rpc, pd, options) {}

  ClientOptions options;
  KvClient kv;
  PdClient pd;
  TransactionClient transactions;
};

void FillCluster(Connection& c) {
  Clients clients(c);
  const Deadline by = c.deadline();
  Must(clients.kv.BatchPut(SamplePairs(), by));
  Must(clients.kv.Put("ttl", "lasts", by, kFiftyYearsS));
  Must(clients.kv.Put("megabyte", LargeValue(1 << 20), by));
  const auto first = clients.transactions.Begin({.async_commit = false, .one_phase = false}, by).value();
  for (const KeyValue& pair : SamplePairs()) Must(first->Put("t/" + pair.key.substr(0, 100), pair.value, by));
  Must(first->Commit(by).status());
  const auto second = clients.transactions.Begin({.pessimistic = true}, by).value();
  Must(second->Put("t/suffix", "a second version", by));
  Must(second->Erase("t/\1", by));
  Must(second->Commit(by).status());
  const auto abandoned = clients.transactions.Begin({.pessimistic = true}, by).value();
  Must(abandoned->Put("t/large", "only its lock is stored", by));
  abandoned->Abandon();
  ORRERY_ASSERT(clients.transactions.Settle(by));
}

void DumpCluster(Connection& c) {
  Clients clients(c);
  const Deadline by = c.deadline();
  // A page of this release cannot begin after the longest key.
  const ScanResponse raw = clients.kv.Scan(ScanRequest{"", std::nullopt}, by).value();
  ORRERY_ASSERT(!raw.more);
  for (const KeyValue& pair : raw.pairs) PrintPair(pair.key, pair.value);
  ORRERY_ASSERT(clients.kv.GetTtl("ttl", by)->seconds > 0);
  const auto reader = clients.transactions.Begin({}, by).value();
  const std::vector<KeyValue> pairs = reader->Scan({.begin = "t/", .end = "t0"}, by).value();
  for (const KeyValue& pair : pairs) PrintPair(pair.key, pair.value);
}

void ExerciseCluster(Connection& c) {
  Clients clients(c);
  const Deadline by = c.deadline();
  Must(clients.kv.PutTogether({{"x/a", "1"}, {"x/b", "2"}, {"x/c", "3"}}, by));
  Must(clients.kv.BatchDelete({"x/a"}, by));
  Must(clients.kv.DeleteRange("x/c", "x0", by));
  ORRERY_ASSERT(clients.kv.CompareAndSwap("x/b", "2", "4", by)->swapped);
  ORRERY_ASSERT(clients.kv.BatchGet({"x/a", "x/b"}, by)->back() == "4");
  ORRERY_ASSERT(clients.kv.Checksum("x/", "x0", by)->pairs == 1);
  const auto writer = clients.transactions.Begin({}, by).value();
  Must(writer->Put("t/suffix", "a third version", by));
  Must(writer->Commit(by).status());
  ORRERY_ASSERT(clients.transactions.Begin({}, by).value()->Get("t/suffix", by).value() == "a third version");
}

void FillEmbedded(const std::string& path, bool is_killed) {
  const auto db = Database::Open(path).value();
  DatabaseBatch batch;
  for (const KeyValue& pair : SamplePairs()) batch.Put(pair.key, pair.value);
  Must(db->Write(batch));
  Must(db->Put("ttl", "lasts", std::chrono::seconds(kFiftyYearsS)));
  Must(db->Delete("\1"));
  Must(db->Atomically([](Database::Transaction& transaction) { return transaction.Put("suffix", "second"); }));
  if (is_killed) std::raise(SIGKILL);
}

void DumpEmbedded(const std::string& path) {
  const auto db = Database::Open(path, {.create = false}).value();
  Database::Iterator row = db->Now().Walk();
  for (row.SeekToFirst(); row.Valid(); row.Next()) PrintPair(row.key(), row.value());
  Must(row.status());
}

}  // namespace
}  // namespace orrery::releases

int main(int argc, char** argv) {
  using namespace orrery::releases;
  ORRERY_ASSERT(argc == 3);
  const std::string where = argv[2];
  const std::map<std::string, std::function<void()>> modes = {
      {"fill", [&] { Connect(where, FillCluster); }},         {"dump", [&] { Connect(where, DumpCluster); }},
      {"exercise", [&] { Connect(where, ExerciseCluster); }}, {"embedded-fill", [&] { FillEmbedded(where, false); }},
      {"embedded-kill", [&] { FillEmbedded(where, true); }},  {"embedded-dump", [&] { DumpEmbedded(where); }}};
  modes.at(argv[1])();
}
