#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "runtime/fiber/task.h"
#include "workloads/redis/invariants/channel_invariant.h"
#include "workloads/redis/invariants/stream_invariant.h"
#include "workloads/redis/keyspace_client.h"
#include "workloads/workload.h"

namespace orrery {

/// The operations of RedisWorkload that cover the whole command table. `detail` is their seed.
///
///   resume  drawn commands about private keys, over a long-lived connection (KeyspaceClient)
///   resend  PUBLISH over that connection, to a long-lived subscriber at any store (ChannelInvariant)
///   import  XADD to a shared stream, or a blocking XREAD of it (StreamInvariant)
///   assert  a connection from AUTH to QUIT (DrawConnectionScript)
class CommandOperations {
 public:
  /// The client, deadline and connections that one operation uses.
  struct Access {
    const WorkloadClient& client;
    Deadline deadline;
    /// Connects to a store, which depends on the operation and on `choice`. Suspends. kTimeout: none is reachable.
    std::function<Result<RedisVisit>(uint64_t choice)> connect;
  };

  /// All keys and channels start with `prefix`.
  explicit CommandOperations(Bytes prefix) : prefix_(std::move(prefix)) {}

  /// Without the ordinal. Does not suspend.
  static Operation Draw(Random& random);
  /// Whether `kind` is one of these operations.
  static bool Has(OperationKind kind);
  /// Suspends. Errors as of RedisVisit::Ask. Requires: Has(operation.kind).
  Status Run(const Access& access, const Operation& operation);
  /// Reads and checks the final state. Suspends. Errors as of Run().
  Status Finish(const Access& access);
  /// Does not suspend.
  LawReport Judge() const;

 private:
  /// A client's long-lived connections. The workload may outlive a process but a connection must not, so a fiber of
  /// that process owns them.
  struct Links {
    std::optional<RedisLink> commands;
    std::optional<RedisLink> subscriber;
  };
  struct Client {
    KeyspaceClient keyspace;
    std::weak_ptr<Links> links = {};
    Task links_owner = {};
    StreamInvariant::Id stream_position = {};
  };

  Client& ClientOf(uint32_t index);
  static std::shared_ptr<Links> LinksOf(Client& client, Runtime& runtime);
  Bytes ChannelOf(uint64_t subscriber) const;
  /// Keeps `link` if it is usable, or replaces it by one that has sent `setup`.
  static Status Ensure(const Access& access, uint64_t id, const RedisCommands& setup, std::optional<RedisLink>& link);

  Result<bool> Publish(const Access& access, RedisLink& publisher, const RedisLink& subscriber, const Bytes& name,
                       Random& random);
  Status Drain(const Access& access, RedisLink& subscriber);
  Status AddToStream(const Access& access, uint64_t id);
  Status ReadStream(const Access& access, StreamInvariant::Id& position);
  Status PlayScript(const Access& access, uint64_t id, Random& random);

  Bytes prefix_;
  std::map<uint32_t, Client> clients_;
  std::map<uint64_t, ChannelInvariant> channels_;  ///< By the id of the subscriber's link.
  StreamInvariant stream_;
  std::string script_violation_;
};

}  // namespace orrery
