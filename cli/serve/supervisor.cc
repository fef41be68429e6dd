#include "cli/serve/supervisor.h"

#include <sys/stat.h>
#include <sys/wait.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <csignal>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "cli/common/exit_code.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/serve/shard_folders.h"
#include "cli/serve/spawn_self.h"
#include "runtime/real/address.h"
#include "runtime/real/real_disk.h"

namespace orrery::cli {
namespace {

/// Signals are blocked and taken one at a time.
class Supervisor {
 public:
  Supervisor(std::vector<SupervisedStore> stores, bool logs_json) : logs_json_(logs_json) {
    for (SupervisedStore& store : stores) {
      if (store.shard == 0 && !store.directory.empty()) {
        for (const std::string& warning : UnservedShardWarnings(store.directory, store.shards)) Warn(warning);
      }
      children_.push_back({.store = std::move(store)});
    }
  }

  int Run() {
    sigset_t signals;
    sigemptyset(&signals);
    for (const int signal : {SIGCHLD, SIGINT, SIGTERM, SIGHUP}) sigaddset(&signals, signal);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    while (std::ranges::any_of(children_, [](const Child& child) { return child.pid > 0 || child.wanted; })) {
      for (Child& child : children_) StartIfDue(child);
      const timespec second{.tv_sec = 1, .tv_nsec = 0};
      const int signal = sigtimedwait(&signals, nullptr, &second);
      if (signal > 0 && signal != SIGCHLD) Forward(signal == SIGHUP ? SIGHUP : SIGTERM);
      Reap();
    }
    for (const Child& child : children_) FolderOf(child.store);  // For the marks of those that have just been created.
    return exit_code_;
  }

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Child {
    SupervisedStore store;
    pid_t pid = -1;
    bool wanted = true;
    Time start_at = {};
  };

  static ShardFolder FolderOf(const SupervisedStore& store) {
    return store.shard > 0 && !store.directory.empty() ? LookAtShardFolder(store.directory) : ShardFolder::kThere;
  }

  void StartIfDue(Child& child) {
    SupervisedStore& store = child.store;
    const ShardFolder folder = FolderOf(store);
    if (child.pid > 0 || !child.wanted || Time::clock::now() < child.start_at) return;
    if (folder == ShardFolder::kAwaitsFirst) {
      const auto is_first = [&](const Child& other) {
        return other.store.directory / "" == store.directory.parent_path() / "";
      };
      child.wanted = std::ranges::find_if(children_, is_first)->wanted;
      return;
    }
    if (folder == ShardFolder::kLost) {
      child.wanted = false;
      exit_code_ = kExitRefused;
      return Warn(fmt::format("{} stays down: {} is missing. Put it back, or if it is lost for good, delete {}",
                              store.name, store.directory.native(), MarkOfShardFolder(store.directory).native()));
    }
    std::vector<std::string> words = store.words;
    for (std::string& word : std::exchange(store.first_words, {})) words.push_back(std::move(word));
    if (folder == ShardFolder::kNew && store.joins) {
      mkdir(store.directory.c_str(), S_IRWXU);  // If this fails, the store says that its directory is missing.
    } else if (folder == ShardFolder::kNew && std::ranges::count(words, "--new") == 0) {
      words.emplace_back("--new");
    }
    child.pid = SpawnSelf(std::move(words));
  }

  void Forward(int signal) {
    for (Child& child : children_) {
      child.wanted &= signal != SIGTERM;
      if (child.pid > 0) kill(child.pid, signal);
    }
  }

  void Reap() {
    for (Child& child : children_) {
      int status = 0;
      if (child.pid <= 0 || waitpid(child.pid, &status, WNOHANG) <= 0) continue;
      child.pid = -1;
      child.start_at = Time::clock::now() + std::chrono::seconds(1);
      if (!child.wanted) continue;
      const int code = WIFEXITED(status) ? WEXITSTATUS(status) : kExitUnavailable;
      child.wanted = code != kExitUsage && code != kExitRefused;  // Trying again would not help.
      Warn(fmt::format("{} ended ({}) and {}", child.store.name, DescribeExit(status),
                       child.wanted ? "is started again" : "stays down"));
      if (child.wanted) continue;
      exit_code_ = code;
      if (child.store.stops_all) Forward(SIGTERM);
    }
  }

  void Warn(const std::string& message) const {
    const nlohmann::json line = {{"level", "warn"}, {"process", "host"}, {"message", message}};
    Print(stderr, "{}\n", logs_json_ ? DumpJson(line) : "orrery: " + message);
  }

  bool logs_json_;
  std::vector<Child> children_;
  int exit_code_ = kExitOk;
};

/// The stores of a supervisor that was killed stop by themselves, but hand over their leaderships first.
void AwaitEarlierStores(const std::vector<SupervisedStore>& stores) {
  constexpr auto kPatience = std::chrono::seconds(10);
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  const auto is_in_use = [](const SupervisedStore& store) {
    std::error_code absent;
    return std::filesystem::is_directory(store.directory, absent) &&
           DirectoryLock::Take(store.directory).code() == StatusCode::kAlreadyExists;
  };
  while (std::ranges::any_of(stores, is_in_use) && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

}  // namespace

Result<int> Supervise(std::vector<SupervisedStore> stores, const std::vector<std::string>& shared_addresses,
                      bool logs_json) {
  AwaitEarlierStores(stores);
  for (const std::string& address : shared_addresses) {
    boost::asio::io_context io;
    if (Status bound = BindAndListen(io, address).status(); bound.code() == StatusCode::kAlreadyExists) return bound;
  }
  return Supervisor(std::move(stores), logs_json).Run();
}

std::vector<std::string> UnservedShardWarnings(const std::filesystem::path& first, uint32_t shards) {
  std::vector<std::string> warnings;
  for (const std::filesystem::path& folder : UnusedShardFolders(first, shards)) {
    warnings.push_back(
        fmt::format("{} is not served, because the number of shards is {}. Raise that again, or delete the folder if "
                    "its store was removed",
                    folder.native(), shards));
  }
  return warnings;
}

}  // namespace orrery::cli
