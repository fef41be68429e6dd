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

/// The settings with which ClusterClient::Open connects to a cluster.
struct ClusterClientOptions {
  /// The value of `cluster_id` in the cluster's configuration file.
  uint64_t cluster_id = 0;
  /// The stores' addresses as "host:port", by store id. List at least PD's members; the client discovers the others.
  std::map<uint64_t, std::string> stores;
  /// The timeout of each call, from 1 ms to 24 h.
  std::chrono::milliseconds timeout = std::chrono::seconds(10);
  /// Paths of PEM files for mutual TLS: all three, or none for plain text. They are read again when they change.
  std::string tls_ca = {};           ///< The CAs that sign the stores' certificates.
  std::string tls_certificate = {};  ///< A user's certificate, as `orrery cert user` creates it.
  std::string tls_key = {};
};

/// Selects the keys that ClusterClient::Watch follows, and where it begins.
struct ClusterWatchOptions {
  std::string prefix = {};  ///< Only transactional keys with this prefix are followed; empty means all.
  std::string cursor = {};  ///< A ClusterChanges::cursor to resume after; empty means to begin now.
  bool snapshot = false;    ///< If true, the feed begins with a reset and a put of every key as of the cursor.
};

/// One event of a change feed: a committed put or delete of a key, or the reset of a range.
struct ClusterChange {
  enum class Kind : uint8_t {
    kPut,
    kDelete,
    kReset,  ///< Forget the keys from `key` up to `end`. Those that exist follow as puts.
  };
  Kind kind = Kind::kPut;
  std::string key;
  std::string value;
  std::string end;      ///< The exclusive end of a reset's range; empty means no bound.
  uint64_t commit = 0;  ///< The commit timestamp.
  /// The transaction's start timestamp, which with `commit` identifies it. 0 in snapshots and resets.
  uint64_t start = 0;
};

/// One batch of a change feed, as ClusterClient::Feed::Next returns it.
struct ClusterChanges {
  std::vector<ClusterChange> changes;  ///< The changes, in commit order.
  /// The position from which Watch resumes after this batch. If it is empty, keep the previous cursor.
  std::string cursor;
};

/// A blocking client for a cluster's raw keys, transactions and change feeds. Any number of threads may share one. It
/// owns a thread, which ends when the client and its transactions are gone.
class ClusterClient {
 public:
  class Feed;
  class Transaction;
  using Pairs = std::vector<std::pair<std::string, std::string>>;

  /// Creates a client, which connects when first used. Fails with kInvalidArgument if an option or a TLS file is wrong.
  static Result<ClusterClient> Open(const ClusterClientOptions& options);
  /// Copies share the connections. Moving copies, too, so no client is ever empty.
  ClusterClient(const ClusterClient&) = default;
  ClusterClient& operator=(const ClusterClient&) = default;
  ~ClusterClient() = default;

  /// Returns the value of a raw key, or nullopt if the key is absent.
  Result<std::optional<std::string>> Get(std::string_view key) const;
  /// Writes a raw key, which expires after `ttl`. A `ttl` of 0 means that it never expires.
  Status Put(std::string_view key, std::string_view value, std::chrono::seconds ttl = {}) const;
  Status Delete(std::string_view key) const;
  /// Atomically sets the key to `desired` if it holds `expected`, and returns whether it did. nullopt means absent.
  Result<bool> CompareAndSwap(std::string_view key, const std::optional<std::string>& expected,
                              const std::optional<std::string>& desired) const;
  /// Returns the first `limit` pairs of [begin, end); an empty `end` means no bound. Regions are read one by one.
  Result<Pairs> Scan(std::string_view begin, std::string_view end, size_t limit) const;

  /// Begins a transaction. The cluster must have a placement driver.
  Result<Transaction> Begin() const;
  /// Runs `body` in a transaction and commits it. After kConflict it starts over, until the timeout has passed.
  Status Atomically(const std::function<Status(Transaction&)>& body) const;
  /// Follows the commits after this call, or after the cursor (docs/use/change-feed.md). Needs a placement driver.
  Result<Feed> Watch(const ClusterWatchOptions& options) const;

 private:
  friend class ClientLoop;
  struct Impl;
  explicit ClusterClient(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<Impl> impl_;
};

/// A stream of committed changes, from ClusterClient::Watch. Only one thread may use it at a time. It costs the cluster
/// nothing between calls.
class ClusterClient::Feed {
 public:
  Feed(Feed&&) noexcept;
  Feed& operator=(Feed&&) noexcept;
  ~Feed();

  /// Waits for changes or a later cursor, which comes about every two seconds. After kTimeout it may be called again.
  /// Fails with kCompacted if the feed is behind the GC safe point, and kVersionMismatch below cluster version 3.
  Result<ClusterChanges> Next();

 private:
  friend class ClusterClient;
  struct Impl;
  explicit Feed(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

/// A transaction with snapshot isolation. It reads the state at its beginning plus its own writes, which take effect
/// atomically at Commit. Only one thread may use it at a time. If it is destroyed without a commit, it has no effect.
/// Once it has ended or was moved from, every call returns kInvalidArgument.
class ClusterClient::Transaction {
 public:
  Transaction(Transaction&&) noexcept;
  Transaction& operator=(Transaction&&) noexcept;
  ~Transaction();

  Result<std::optional<std::string>> Get(std::string_view key);
  /// Reads a key like Get, and makes the commit fail if another transaction has changed the key by then.
  Result<std::optional<std::string>> GetForUpdate(std::string_view key);
  Result<Pairs> Scan(std::string_view begin, std::string_view end, size_t limit);
  Status Put(std::string_view key, std::string_view value);
  Status Delete(std::string_view key);
  /// Commits and ends the transaction. After kConflict it had no effect, because another wrote one of its keys first.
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
