#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/base/status.h"

/// A client of an Orrery cluster, for programs with threads. Link Orrery::client.
///
/// Every call blocks until it has an answer, or for the timeout. It finds leaders and retries by itself, and a write
/// takes effect at most once. Raw keys and the keys of transactions are two separate key spaces. Errors of any call:
///   kInvalidArgument, kTooLarge   the caller's input; the message names it
///   kTimeout                      the call had no effect; the message says why stores could not be reached
///   kNoSpace                      (writes) disks are nearly full; the call had no effect
///   kUnknownOutcome               (writes) it may have taken effect, may yet, or never
namespace orrery {

struct ClusterClientOptions {
  /// `cluster_id` in the cluster's file.
  uint64_t cluster_id = 0;
  /// "host:port" by store id: at least the members of the placement driver. The client learns of the others.
  std::map<uint64_t, std::string> stores;
  /// Of each call. 1 ms to 24 h.
  std::chrono::milliseconds timeout = std::chrono::seconds(10);
  /// Paths of PEM files for mutual TLS: all three, or none for plain text. They are read again when they change.
  std::string tls_ca = {};           ///< The CAs that sign the stores' certificates.
  std::string tls_certificate = {};  ///< A user's, as `orrery cert user` creates it.
  std::string tls_key = {};
};

struct ClusterWatchOptions {
  std::string prefix = {};  ///< Of the transactional keys to follow.
  std::string cursor = {};  ///< Of earlier ClusterChanges. Empty: begin now.
  bool snapshot = false;    ///< Begin with a reset, and a put of every key as of the cursor.
};

struct ClusterChange {
  enum class Kind : uint8_t {
    kPut,
    kDelete,
    kReset,  ///< Forget the keys from `key` up to `end`. Those that exist follow as puts.
  };
  Kind kind = Kind::kPut;
  std::string key;
  std::string value;
  std::string end;      ///< Empty: no bound.
  uint64_t commit = 0;  ///< The timestamp.
  uint64_t start = 0;   ///< With `commit`, it names the transaction. 0 in snapshots and resets.
};

struct ClusterChanges {
  std::vector<ClusterChange> changes;  ///< In commit order.
  std::string cursor;                  ///< Resumes after them. Empty: keep the previous one.
};

/// Any number of threads may share one. It owns a thread, which ends when it and its transactions are gone.
class ClusterClient {
 public:
  class Feed;
  class Transaction;
  using Pairs = std::vector<std::pair<std::string, std::string>>;

  /// Connects when first used, so only the options and the files that they name can be wrong: kInvalidArgument.
  static Result<ClusterClient> Open(const ClusterClientOptions& options);
  /// Copies share the connections. Moving copies, too, so no client is ever empty.
  ClusterClient(const ClusterClient&) = default;
  ClusterClient& operator=(const ClusterClient&) = default;
  ~ClusterClient() = default;

  /// nullopt: the key is absent.
  Result<std::optional<std::string>> Get(std::string_view key) const;
  /// The key expires after `ttl`; 0: never.
  Status Put(std::string_view key, std::string_view value, std::chrono::seconds ttl = {}) const;
  Status Delete(std::string_view key) const;
  /// Whether the key held `expected`, and now holds `desired`. nullopt stands for an absent key.
  Result<bool> CompareAndSwap(std::string_view key, const std::optional<std::string>& expected,
                              const std::optional<std::string>& desired) const;
  /// The first `limit` pairs of [begin, end); an empty `end` is no bound. Regions are read one after the other.
  Result<Pairs> Scan(std::string_view begin, std::string_view end, size_t limit) const;

  /// Needs a cluster with a placement driver.
  Result<Transaction> Begin() const;
  /// Runs `body` in a transaction and commits it. After kConflict it begins anew, until the timeout has passed.
  Status Atomically(const std::function<Status(Transaction&)>& body) const;
  /// Follows the commits after this call, or after the cursor (docs/use/change-feed.md). Needs a placement driver.
  Result<Feed> Watch(const ClusterWatchOptions& options) const;

 private:
  friend class ClientLoop;
  struct Impl;
  explicit ClusterClient(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<Impl> impl_;
};

/// One thread at a time. It costs the cluster nothing between calls.
class ClusterClient::Feed {
 public:
  Feed(Feed&&) noexcept;
  Feed& operator=(Feed&&) noexcept;
  ~Feed();

  /// Waits for changes or a later cursor, which comes about every two seconds. After kTimeout it may be called again.
  /// kCompacted: it has fallen behind the GC safe point. kVersionMismatch: the cluster is not upgraded.
  Result<ClusterChanges> Next();

 private:
  friend class ClusterClient;
  struct Impl;
  explicit Feed(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

/// Snapshot isolation: it reads the state at its beginning under its own writes, which take effect at Commit, all or
/// none. One thread at a time. Dropped without a commit, it has no effect. Once it has ended or was moved from, every
/// call returns kInvalidArgument.
class ClusterClient::Transaction {
 public:
  Transaction(Transaction&&) noexcept;
  Transaction& operator=(Transaction&&) noexcept;
  ~Transaction();

  Result<std::optional<std::string>> Get(std::string_view key);
  /// The commit fails if another transaction has changed the key by then.
  Result<std::optional<std::string>> GetForUpdate(std::string_view key);
  Result<Pairs> Scan(std::string_view begin, std::string_view end, size_t limit);
  Status Put(std::string_view key, std::string_view value);
  Status Delete(std::string_view key);
  /// Ends it. kConflict: another transaction wrote one of its keys first, and this one had no effect.
  Status Commit();

 private:
  friend class ClusterClient;
  struct Impl;
  explicit Transaction(std::unique_ptr<Impl> impl);
  template <class Function>
  auto Run(const Function& function);
  std::unique_ptr<Impl> impl_;
};

}  // namespace orrery
