#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "workloads/admin/admin_workload.h"
#include "workloads/boundaries.h"
#include "workloads/etcd/etcd_ledger.h"

namespace orrery {

class PdStream;

/// A workload of etcd requests, each sent to a random member of PD. It does nothing without gRPC, and only reads before
/// cluster version 3.
class EtcdWorkload final : public AdminWorkload {
 public:
  static constexpr std::string_view kName = "etcd";
  static constexpr std::string_view kInvariant =
      "etcd's operations are linearizable, revisions included; a watch gets a gapless, ordered slice of the history or "
      "is cancelled; a lease lasts for its TTL after a renewal, and expires once it is abandoned; a backup has the "
      "keys of one revision; generated requests get the response of a model";

  explicit EtcdWorkload(const WorkloadOptions& options)
      : AdminWorkload(options, "wrong-etcd-history"), ledger_(options.key_prefix + "k") {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kInvariant; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;
  Status CheckFinalState(Step& /*step*/) override { return Status::Ok(); }

 private:
  /// A client's present lease.
  struct Lease {
    int64_t id = 0;
    int64_t ttl_s = 0;  ///< What its request entitles it to.
    uint64_t renewals_left = 0;
    bool has_key = false;
    Instant safe_until;   ///< From the sending of the latest acknowledged renewal.
    Instant timed_since;  ///< The leader of `term` has begun its TTL by then.
    uint64_t term = 0;
  };
  /// One attempt at an operation, at one member of PD. In its results, kConflict means that the member refused.
  struct Attempt {
    Step& step;
    size_t member;
    Deadline deadline;
    Bytes value;  ///< For its put; no other has it.

    /// The same with its whole time from now on, for an operation of many requests.
    Attempt Renewed() const;
  };
  using Change = std::function<Status(EtcdLedger::Keys&)>;

  // These suspend.
  template <class Response>
  Result<Response> Call(const Attempt& attempt, const char* method, const google::protobuf::MessageLite& request);
  /// Returns the revision of the response.
  Result<int64_t> Call(const Attempt& attempt, const char* method, const google::protobuf::MessageLite& request,
                       google::protobuf::Message& response);
  Status Try(const Attempt& attempt);
  Status RunEpisode(const Attempt& attempt);
  /// Notes all keys at `revision`, or now if that is 0, and returns the revision.
  Result<int64_t> Read(const Attempt& attempt, int64_t revision);
  /// Checks that `change` leads from the keys before `revision` to those at it.
  Status Verify(const Attempt& attempt, int64_t revision, const Change& change);
  Status Put(const Attempt& attempt, const Bytes& key, int64_t lease);
  Status Delete(const Attempt& attempt);
  Status Swap(const Attempt& attempt);
  Status Compact(const Attempt& attempt);
  Status CompactFuture(const Attempt& attempt);
  Status RestoreAndBackUp(const Attempt& attempt);
  Status Watch(const Attempt& attempt);
  Status Follow(const Attempt& attempt, PdStream& stream, int64_t position);
  Status UseLease(const Attempt& attempt);
  Status Grant(const Attempt& attempt, Lease& lease);
  Status Revoke(const Attempt& attempt, Lease& lease);
  Status RevokeDuringPut(const Attempt& attempt, Lease& lease);
  Status CheckLease(const Attempt& attempt, Lease& lease);
  /// The cluster says that the lease is gone.
  Status OnLeaseRefused(const Attempt& attempt, Lease& lease);
  static Status CheckMayHaveExpired(const Attempt& attempt, const Lease& lease);
  /// No length of the history is promised, and the simulator shortens it at times: whether it may have compacted at
  /// `revision` or later.
  bool MayHaveForgottenUpTo(const ClusterObserver& cluster, int64_t revision) const;
  /// Whether a read at `revision` may be refused as compacted, for that reason or for one that the ledger knows.
  bool MayLack(const ClusterObserver& cluster, int64_t revision) const;

  Bytes KeyOf(uint64_t number) const { return options().key_prefix + "k" + std::to_string(number); }
  Bytes LeasedKeyOf(int64_t lease) const { return options().key_prefix + "l" + std::to_string(lease); }

  EtcdLedger ledger_;
  int64_t compacted_ = 0;             ///< By the greatest compaction that was acknowledged.
  std::map<uint32_t, Lease> leases_;  ///< By client.
  /// The first so many shortenings of the history came before this revision was seen.
  uint64_t shortenings_ = 0;
  int64_t shortened_by_ = 0;
  std::vector<int64_t> rare_lease_ids_ = Boundaries::Numbers<int64_t>();
};

}  // namespace orrery
