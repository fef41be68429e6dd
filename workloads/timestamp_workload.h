#pragma once

#include <map>
#include <set>

#include "api/timestamp.h"
#include "workloads/workload.h"

namespace orrery {

/// What the placement driver gives out. A timestamp that is asked for after another was received, by anybody, is
/// larger; no timestamp and no id is given out twice. Clients ask for many at the same moment. Judged as answers come;
/// keeps no history.
class TimestampWorkload final : public Workload {
 public:
  static constexpr std::string_view kName = "timestamps";
  static constexpr std::string_view kLaw =
      "a timestamp asked for after another was received is larger; no timestamp and no id is given out twice";

  explicit TimestampWorkload(const WorkloadOptions& options) : options_(options) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  bool needs_placement() const override { return true; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;
  Status Finish(WorkloadClient& client, Deadline deadline) override;
  LawReport JudgeOperations() override { return report_; }

  /// The most ids that one request may ask for.
  static constexpr uint32_t kIdsMax = 1000;
  /// Draws how many ids to ask for. A boundary value is at most `greatest`.
  static uint32_t DrawIdCount(Random& random, uint32_t greatest);

  /// `after`: the largest that anybody had received when this one was asked for.
  void OnTimestamp(Timestamp after, Timestamp received);
  /// `count` in a row.
  void OnIds(uint64_t first, uint64_t count);
  Timestamp newest() const { return newest_; }

 private:
  Status TakeTimestamps(WorkloadClient& client, uint64_t count, Deadline deadline);
  Status TakeIds(WorkloadClient& client, uint64_t count, Deadline deadline);
  void Break(const std::string& words, const std::string& kind);

  WorkloadOptions options_;
  Timestamp newest_;
  std::set<Timestamp> timestamps_;
  std::map<uint64_t, uint64_t> ids_;  ///< First of a row, and the first behind it.
  LawReport report_;
};

}  // namespace orrery
