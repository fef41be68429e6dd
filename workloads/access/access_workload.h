#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/timestamp.h"
#include "client/kv_types.h"
#include "workloads/access/revocation_rounds.h"
#include "workloads/access/tenants.h"
#include "workloads/admin/admin_workload.h"
#include "workloads/redis/operations/restricted_operations.h"
#include "workloads/requests/episode_runner.h"

namespace orrery {

/// A workload that tests access control. Client 0 is root; client N is tenant N, and tries raw, transactional, Redis
/// and administrative requests inside and outside of its grants. Root revokes and returns leases, leaves transactions
/// unfinished, and reads what was written. All request the cluster page, which must refuse tenants and show root only
/// regions that have existed. With four clients or more, the last one only keeps streams open while its rights are
/// revoked (RevocationRounds). The cluster requires authentication and has the users of CreateTenants; each client has
/// a process of its own.
class AccessWorkload final : public AdminWorkload {
 public:
  static constexpr std::string_view kName = "access";
  static constexpr std::string_view kLaw =
      "nothing is read or written outside a grant, nothing inside one is refused, a store keeps a revocation that "
      "it has acknowledged, and nothing that is written after that reaches the user";

  explicit AccessWorkload(const WorkloadOptions& options)
      : AdminWorkload(options, "outside-grant"), rounds_(options.clients - 1) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;

  /// Where the stores serve Redis.
  void ServedAt(std::vector<std::string> addresses) { redis_addresses_ = std::move(addresses); }

 protected:
  Status Perform(Step& step) override;
  Status CheckFinalState(Step& step) override;

 private:
  /// The values that only a broken check lets anybody read.
  static constexpr char kForbiddenValue[] = "forbidden";
  static constexpr char kUncommittedValue[] = "uncommitted";

  struct Lease {
    uint64_t reversals_sent = 0;  ///< Grants after a revocation, and revocations after a grant.
    bool was_last_granted = true;
    std::set<StoreId> revoked_at;  ///< They have acknowledged a revocation since the last grant was sent.
    std::set<StoreId> granted_at;  ///< They have acknowledged a grant since the last revocation was sent.
    bool may_be_revoked = false;   ///< A revocation was sent since the last acknowledged grant.
  };
  /// A transaction that root has begun and will never commit.
  struct Unfinished {
    Timestamp start;
    Bytes secondary;
  };
  /// The area and key that a tenant's operation addresses.
  struct Target {
    TenantArea area;
    Bytes prefix;
    Bytes key;
  };

  /// `longest` is the limit on the protocol's keys, in bytes.
  static Target DrawTarget(Step& step, size_t longest);
  /// Compares an outcome with the grants. A rightful refusal is returned as explained.
  static Status Verify(const Step& step, bool allowed, const Status& outcome, const std::string& what);
  static Status CheckValue(ByteView key, ByteView value);
  /// For an answer that only one store can give, which may be down.
  static Deadline SoonFor(Step& step);

  bool has_listener() const { return options().clients >= 4; }
  RevocationRounds::Turn TurnOf(Step& step);

  // All of these suspend. Root's and the listener's: access_workload.cc.
  Status AdvanceRound(Step& step);
  Status Listen(Step& step);
  Status SwitchLease(Step& step);
  Status LeaveUnfinished(Step& step);
  Status Audit(Step& step);
  /// The placement driver's record of the tenant has its own role, the lease if `has_lease`, and no other.
  static Status CheckRoles(Step& step, uint32_t tenant, bool has_lease);
  Status ReadClusterPage(Step& step) const;
  Status AwaitFreshClusterPage(Step& step) const;
  // Tenants': tenant_requests.cc.
  static Status ReadRaw(Step& step);
  static Status WriteRaw(Step& step);
  Status Transact(Step& step);
  static Status ScanAcrossAreas(Step& step);
  static Status Administer(Step& step);
  Status Generate(Step& step);
  Status ForgeCommit(Step& step);
  Status TryLease(Step& step);
  Status AskRedis(Step& step);
  Status TryClusterPage(Step& step) const;
  // Both.
  /// The body of a page of any store. An HTTP error becomes kUnavailable, with the body as its message.
  Result<Bytes> FetchFromAnyStore(Step& step, std::string_view target, Deadline deadline) const;

  std::vector<std::string> redis_addresses_;
  std::map<uint32_t, Lease> leases_;  ///< By tenant.
  std::set<Bytes> guarded_;           ///< Raw keys of root that tenants try to delete, without the right to.
  std::optional<Unfinished> unfinished_;
  EpisodeRunner episodes_;
  RestrictedRedisOperations redis_commands_;
  RevocationRounds rounds_;
};

}  // namespace orrery
