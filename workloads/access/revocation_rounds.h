#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/proto/accesspb.pb.h"
#include "workloads/access/open_streams.h"
#include "workloads/txn/abort_audit.h"
#include "workloads/workload.h"

namespace orrery {

/// Tests that nothing reaches a user after a revocation was acknowledged. In each round, root gives the listener its
/// rights, and the listener opens a stream of every kind. Root then takes the rights away in one of several ways, waits
/// until every store has acknowledged that, and writes the round's marker in every protocol. The marker must not arrive
/// before root begins the next round. Until the revocation, a permitted stream must not be refused, and must deliver
/// what is due, while any other must deliver nothing. Such a violation is a kCorruption. Shared by both clients.
class RevocationRounds {
 public:
  /// The context of one operation of root or of the listener.
  struct Turn {
    WorkloadClient& client;
    AbortAudit& audit;
    const std::vector<std::string>& redis_addresses;  ///< Of all stores.
    Random& draw;
    Deadline deadline;
  };

  /// `listener` is a tenant of CreateTenants. Nobody else changes its user or relies on it.
  explicit RevocationRounds(uint32_t listener) : listener_(listener) {}

  /// Root takes the next step of the round. Nothing: no step is due. Suspends.
  std::optional<Status> Advance(const Turn& turn);
  /// The listener keeps its streams open for some seconds, or until the round ends. kUnavailable: none could be opened.
  /// Suspends.
  Status Listen(const Turn& turn);

  /// The first delivery after a revocation; empty if there is none.
  const std::string& violation() const { return violation_; }

 private:
  enum class Phase : uint8_t { kGranting, kGranted, kRevoking, kRevoked };
  enum class Revocation : uint8_t { kUser, kRoleOfUser, kRole, kGrants, kPassword, kKeyspace };

  /// The state of one stream that the listener has open.
  struct Reader {
    std::string name;
    StreamDue due = StreamDue::kNever;
    Timestamp checkpoint = {};
    bool is_waiting = false;  ///< For a write that began after it was opened.
  };

  std::optional<Status> TakeStep(const Turn& turn);
  Status Grant(const Turn& turn);
  Status Revoke(const Turn& turn);
  /// Writes to the streams that have this kind of `due`, and sometimes waits for their deliveries. Its only error is a
  /// violation.
  Status WritePermitted(const Turn& turn, StreamDue due);
  /// Deletes the keyspace, creates another one of the same name, and writes the marker there.
  Status ReplaceKeyspace(const Turn& turn);
  /// kUnavailable unless every store has acknowledged the change.
  static Status Apply(const Turn& turn, const accesspb::Change& change);
  /// Writes `text` where Redis' streams show it, or where the others do.
  Status WriteThroughRedis(const Turn& turn, const Bytes& text) const;
  static Status WriteElsewhere(const Turn& turn, const Bytes& text);
  void Follow(const Turn& turn, NamedStream& named, Deadline deadline, size_t& opened);
  /// Compares a message or the end of a stream with the rights of the present round, while they are granted.
  void CheckRights(const NamedStream& named, const Result<Bytes>& message);
  Bytes Marker() const;

  const uint32_t listener_;
  uint64_t round_ = 0;
  Phase phase_ = Phase::kGranting;
  uint64_t listening_in_ = 0;  ///< The round in which the listener has opened its streams; 0: none.
  size_t writing_store_ = 0;   ///< Where root writes through Redis in this round, and where the listener monitors.
  accesspb::Role role_;        ///< The listener's in this round.
  bool is_deleting_ = false;   ///< A deletion of the streamed keyspace has begun without an end.
  Instant next_round_;         ///< On root's clock.
  bool administers_ = false;   ///< Whether `role_` is that of a cluster administrator.
  std::vector<std::weak_ptr<Reader>> readers_;  ///< Of this round. Each lives as long as its stream is followed.
  Status wrong_rights_;                         ///< The first violation that CheckRights has found.
  std::string violation_;
};

}  // namespace orrery
