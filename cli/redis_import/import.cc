#include "cli/redis_import/import.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <set>
#include <thread>

#include "cli/common/output.h"
#include "cli/common/progress.h"
#include "cli/redis_import/transfer.h"
#include "runtime/real/real_clock.h"
#include "server/redis/data/layout.h"

namespace orrery::redis_import {
namespace {

constexpr uint64_t kFindingsShown = 100;

using Keys = std::vector<Bytes>;

Keys KeysOf(const Findings& findings) {
  Keys keys;
  for (const auto& [key, why] : findings) keys.push_back(key);
  return keys;
}

/// Those of `keys` that the server has, or that it lacks.
Result<Keys> FilterKeys(Connection& server, const Keys& keys, bool present) {
  std::vector<Command> probes;
  for (const Bytes& key : keys) probes.push_back({"EXISTS", key});
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, server.Repeatable(probes));
  Keys kept;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (replies[i].text == (present ? "1" : "0") || (replies[i].error && !present)) kept.push_back(keys[i]);
  }
  return kept;
}

/// The line of INFO with the server's random id; empty if there is none.
Bytes RunIdOf(Connection& server) {
  const Bytes info = server.Call({"INFO", "server"}).value_or({}).text;
  const size_t at = info.find("run_id:");
  return at == Bytes::npos ? "" : info.substr(at, info.find('\r', at) - at);
}

/// The databases to import, after checking that the two servers suit each other.
Result<std::vector<int64_t>> PlanDatabases(const ImportOptions& options) {
  Connection source(options.source, 0);
  Connection target(options.target, 0);
  ORRERY_RETURN_IF_ERROR(source.Call({"PING"}).status());
  ORRERY_RETURN_IF_ERROR(target.Call({"PING"}).status());
  const Bytes id = RunIdOf(source);
  if (std::ranges::count(options.target.addresses, options.source.addresses[0]) > 0 ||
      (!id.empty() && id == RunIdOf(target))) {
    return Status(StatusCode::kInvalidArgument, "--from and --to are the same server");
  }
  std::vector<int64_t> databases = {0};
  for (int64_t next = 1;; ++next) {
    if (next > 1 && !options.databases.empty()) break;
    ORRERY_ASSIGN_OR_RETURN(const std::vector<Reply> replies,
                            source.Repeatable({{"SELECT", std::to_string(next)}, {"DBSIZE"}}));
    if (replies[0].text.find("cluster mode") != Bytes::npos && !options.merge) {
      return Status(StatusCode::kInvalidArgument,
                    "the source is a Redis Cluster node: import each master with --merge");
    }
    if (replies[0].text.starts_with("ERR") || !options.databases.empty()) break;
    if (replies[0].error) return Status(StatusCode::kWrongTarget, replies[0].text + "; name the databases with --db");
    if (next < kRedisDatabases) {
      databases.push_back(next);
    } else if (replies[1].Number() > 0) {
      return Status(
          StatusCode::kInvalidArgument,
          fmt::format("database {} of the source has keys, but Orrery has only {} databases: move the keys, or "
                      "leave them out with --db",
                      next, kRedisDatabases));
    }
  }
  return options.databases.empty() ? databases : options.databases;
}

class Importer {
 public:
  explicit Importer(const ImportOptions& options) : options_(options) {}

  Status Run() {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<int64_t> databases, PlanDatabases(options_));
    for (const int64_t database : databases) {
      if (options_.compare_only) break;
      if (options_.delete_extra) ORRERY_RETURN_IF_ERROR(Pass(database, "pruning", options_.target, &Importer::Prune));
      ORRERY_RETURN_IF_ERROR(Pass(database, "copying", options_.source, &Importer::Copy));
    }
    for (const int64_t database : databases) {
      ORRERY_RETURN_IF_ERROR(Pass(database, "comparing", options_.source, &Importer::Compare));
      if (!options_.merge)
        ORRERY_RETURN_IF_ERROR(Pass(database, "looking for extra keys", options_.target, &Importer::FindExtra));
    }
    cli::Print("copied {} keys, deleted {}, compared {}: {} differ\n", copied_.load(), deleted_.load(),
               compared_.load(), differing_.load());
    if (differing_ == 0) return Status::Ok();
    return {StatusCode::kConflict, "the target differs from the source; see --replace, --delete-extra and --merge"};
  }

 private:
  using Step = Result<Findings> (Importer::*)(Connection& source, Connection& target, const Keys& keys);

  /// Scans a database of `scanned`, and gives each batch of keys to `step` on one of the threads.
  Status Pass(int64_t database, const std::string& what, const Endpoint& scanned, Step step) {
    Connection scanner(scanned, database);
    cli::Progress progress(fmt::format("database {}: {}", database, what), 0);
    progress.AlsoWithoutTerminal();
    RealClock clock;
    std::mutex mutex;  // Guards the scanner, the progress and what follows.
    Status status;
    Bytes cursor = "0";
    bool ended = false;
    uint64_t done = 0;
    std::set<Bytes> in_work;  // SCAN may repeat a key, which two threads must not copy at once.
    const auto work = [&] {
      Connection source(options_.source, database);
      Connection target(options_.target, database);
      for (std::unique_lock lock(mutex); status.ok() && !ended;) {
        const Result<Reply> batch = scanner.Call({"SCAN", cursor, "COUNT", "500"});
        status = batch.status();
        if (!batch.ok()) return;
        cursor = (*batch)[0].text;
        ended = cursor == "0";
        Keys keys;
        for (const Reply& key : (*batch)[1].parts) {
          if (in_work.insert(key.text).second) keys.push_back(key.text);
        }
        if (keys.empty()) continue;
        lock.unlock();
        const Result<Findings> findings = (this->*step)(source, target, keys);
        lock.lock();
        for (const Bytes& key : keys) in_work.erase(key);
        if (!findings.ok()) status = findings.status();
        if (findings.ok()) Report(database, what, *findings);
        progress.Update(done += keys.size(), clock.FreshNow());
      }
    };
    std::vector<std::thread> threads;
    while (threads.size() < options_.connections) threads.emplace_back(work);
    for (std::thread& thread : threads) thread.join();
    return status.Wrap(fmt::format("database {}: {}", database, what));
  }

  void Report(int64_t database, const std::string& what, const Findings& findings) {
    for (const auto& [key, why] : findings) {
      if (++reported_ > kFindingsShown) return;
      cli::Print("database {}: {}: key {}: {}\n", database, what, Printable(key, 200), Printable(why, 300));
    }
  }

  Result<Findings> Copy(Connection& source, Connection& target, const Keys& keys) {
    ORRERY_ASSIGN_OR_RETURN(Keys wanted, FilterKeys(target, keys, false));
    if (options_.replace && wanted.size() < keys.size()) {
      ORRERY_ASSIGN_OR_RETURN(const Findings stale, CompareKeys(source, target, keys));
      wanted = KeysOf(stale);
    }
    ORRERY_ASSIGN_OR_RETURN(Findings failed, CopyKeys(source, target, wanted));
    copied_ += wanted.size() - failed.size();
    return failed;
  }

  Result<Findings> Compare(Connection& source, Connection& target, const Keys& keys) {
    ORRERY_ASSIGN_OR_RETURN(const Findings suspects, CompareKeys(source, target, keys));
    // A key may have expired between the two reads.
    ORRERY_ASSIGN_OR_RETURN(Findings findings, CompareKeys(source, target, KeysOf(suspects)));
    compared_ += keys.size();
    differing_ += findings.size();
    return findings;
  }

  Result<Findings> FindExtra(Connection& source, Connection& target, const Keys& keys) {
    ORRERY_ASSIGN_OR_RETURN(const Keys absent, FilterKeys(source, keys, false));
    ORRERY_ASSIGN_OR_RETURN(const Keys extra, FilterKeys(target, absent, true));
    Findings findings;
    for (const Bytes& key : extra) findings.emplace(key, "only in the target");
    differing_ += findings.size();
    return findings;
  }

  Result<Findings> Prune(Connection& source, Connection& target, const Keys& keys) {
    ORRERY_ASSIGN_OR_RETURN(const Keys absent, FilterKeys(source, keys, false));
    if (absent.empty()) return Findings();
    // Asked again so that an error, such as a missing permission, ends the import and deletes nothing.
    Command command = {"EXISTS"};
    command.insert(command.end(), absent.begin(), absent.end());
    ORRERY_ASSIGN_OR_RETURN(const Reply present, source.Call(command));
    if (present.Number() != 0) return Findings();
    command[0] = "DEL";
    ORRERY_RETURN_IF_ERROR(target.Call(command).status());
    deleted_ += absent.size();
    return Findings();
  }

  const ImportOptions& options_;
  std::atomic<uint64_t> copied_ = 0;
  std::atomic<uint64_t> deleted_ = 0;
  std::atomic<uint64_t> compared_ = 0;
  std::atomic<uint64_t> differing_ = 0;
  uint64_t reported_ = 0;
};

}  // namespace

Status RunImport(const ImportOptions& options) {
  return Importer(options).Run();
}

}  // namespace orrery::redis_import
