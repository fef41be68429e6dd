#include "workloads/admin/region_audit.h"

#include <doctest/doctest.h>

#include <vector>

namespace orrery {
namespace {

Region AuditedRegion(uint64_t version, Bytes begin, Bytes end) {
  return {.id = RegionId(5),
          .epoch = {.version = version, .conf_version = 1},
          .begin = std::move(begin),
          .end = std::move(end),
          .members = {}};
}

TEST_CASE("RegionAudit: an epoch may go back only under another leader, or between overlapping requests") {
  const Region before = AuditedRegion(1, "a", "z");
  const Region after = AuditedRegion(2, "m", "z");
  const std::map<RegionId, Region> applied = {{after.id, after}};
  const RegionAudit::Leadership leader(StoreId(1), 3);
  RegionAudit audit;
  const RegionAudit::Time early = audit.Now();
  REQUIRE(audit.Check(after, StoreId(), applied, leader, early).ok());
  CHECK(audit.Check(before, StoreId(), applied, leader, early).ok());
  CHECK_FALSE(audit.Check(before, StoreId(), applied, leader, audit.Now()).ok());
  CHECK(audit.Check(before, StoreId(), applied, RegionAudit::Leadership(StoreId(1), 4), audit.Now()).ok());
}

TEST_CASE("RegionAudit: a region that never existed is a violation") {
  const Region region = AuditedRegion(2, "m", "z");
  const std::map<RegionId, Region> applied = {{region.id, region}};
  RegionAudit audit;
  CHECK_FALSE(audit.Check(region, StoreId(), {}, std::nullopt, 0).ok());
  CHECK_FALSE(audit.Check(AuditedRegion(3, "m", "z"), StoreId(), applied, std::nullopt, 0).ok());
  CHECK_FALSE(audit.Check(AuditedRegion(2, "a", "z"), StoreId(), applied, std::nullopt, 0).ok());
  CHECK_FALSE(audit.Check(region, StoreId(1), applied, std::nullopt, 0).ok());
}

TEST_CASE("RegionAudit: a leader may leave out a region only until it has returned it, or once it has changed") {
  const Region region = AuditedRegion(2, "m", "z");
  const std::map<RegionId, Region> applied = {{region.id, region}};
  const RegionAudit::Leadership leader(StoreId(1), 3);
  RegionAudit audit;
  const RegionAudit::Time early = audit.Now();
  REQUIRE(audit.Check(region, StoreId(), applied, leader, early).ok());
  CHECK(audit.Known(applied, leader, early).empty());
  CHECK(audit.Known(applied, std::nullopt, audit.Now()).empty());
  CHECK(audit.Known(applied, RegionAudit::Leadership(StoreId(1), 4), audit.Now()).empty());
  CHECK(audit.Known({{region.id, AuditedRegion(3, "p", "z")}}, leader, audit.Now()).empty());
  const std::vector<Region> known = audit.Known(applied, leader, audit.Now());
  CHECK(RegionAudit::CheckNoneMissing(known, known, "", "").ok());
  CHECK(RegionAudit::CheckNoneMissing(known, {}, "a", "m").ok());
  CHECK_FALSE(RegionAudit::CheckNoneMissing(known, {}, "a", "n").ok());
}

TEST_CASE("RegionAudit: a scan may have gaps, but no overlap and no region outside of its range") {
  const std::vector<Region> gap = {AuditedRegion(1, "a", "c"), AuditedRegion(1, "m", "")};
  const std::vector<Region> overlap = {AuditedRegion(1, "a", "n"), AuditedRegion(1, "m", "")};
  CHECK(RegionAudit::CheckScan(gap, "b", "").ok());
  CHECK_FALSE(RegionAudit::CheckScan(gap, "c", "").ok());
  CHECK_FALSE(RegionAudit::CheckScan(overlap, "b", "").ok());
}

}  // namespace
}  // namespace orrery
