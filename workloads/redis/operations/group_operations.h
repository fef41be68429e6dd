#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "workloads/redis/operations/command_operations.h"

namespace orrery {

/// The operations of RedisWorkload on one consumer group, in which every client is a consumer: add, read, claim,
/// acknowledge and inspect. Each delivery of an entry goes to one consumer, an entry is pending from its first delivery
/// until it is acknowledged, and none is lost. None is added, delivered or left out of a read without a cause.
/// Functions with an Access suspend, and fail as RedisVisit::Ask.
class GroupOperations {
 public:
  using Access = CommandOperations::Access;
  static constexpr OperationKind kKind = OperationKind::kResolve;

  explicit GroupOperations(const Bytes& prefix) : key_(prefix + "jobs") {}

  /// `detail` is the seed.
  Status Run(const Access& access, const Operation& operation);
  Status Finish(const Access& access);
  LawReport Judge() const;

 private:
  Result<RedisVisit> Connect(const Access& access);
  Status Read(const Access& access, RedisVisit& visit, Random& random);
  Status Claim(const Access& access, RedisVisit& visit, Random& random);
  /// `ids` were delivered. Some are left pending, for others to claim.
  Status AcknowledgeMost(const Access& access, RedisVisit& visit, const std::vector<Bytes>& ids, Random& random);
  Status Inspect(const Access& access, RedisVisit& visit);
  void NoteDelivery(const Bytes& id, int64_t number);
  void Require(bool holds, const Bytes& id, std::string_view otherwise);

  Bytes key_;
  bool created_ = false;
  // By the IDs of entries.
  std::set<Bytes> added_;
  std::set<Bytes> passed_;                          ///< They were added before a read that found nothing more.
  std::set<std::pair<Bytes, int64_t>> deliveries_;  ///< With the entry's delivery count.
  /// The number of XACK commands sent for each entry, excluding those that definitely failed.
  std::map<Bytes, int> acks_sent_;
  std::set<Bytes> acknowledged_;
  // The commands that are under way or have an unknown outcome.
  size_t open_adds_ = 0;
  size_t open_reads_ = 0;
  std::string violation_;
};

}  // namespace orrery
