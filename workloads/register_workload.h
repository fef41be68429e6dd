#pragma once

#include <map>

#include "workloads/expiries.h"
#include "workloads/range_deletions.h"
#include "workloads/recording_workload.h"

namespace orrery {

/// Registers: clients read, write, delete and compare-and-swap a few keys, alone and in batches and ranges; every key
/// is a linearizable register. Written values are unique. Unknown operations stay open for ever. Recorded as r, w and
/// cas. A value may have a time to live: then it turns into nil when that ends (Expiries), for all readers alike, as if
/// somebody had swapped it.
class RegisterWorkload final : public RecordingWorkload {
 public:
  static constexpr std::string_view kName = "register";
  static constexpr std::string_view kLaw =
      "every key is a linearizable register under get, put, delete, compare-and-swap, batches, ranges and expiry";

  explicit RegisterWorkload(const WorkloadOptions& options);

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;
  Status Finish(WorkloadClient& client, Deadline deadline) override;
  LawReport JudgeOperations() override;

 private:
  /// What a client last knew of a key: the guess of its next compare-and-swap.
  using Known = std::map<uint64_t, std::optional<uint64_t>>;

  Status Get(WorkloadClient& client, uint64_t key, Deadline deadline);
  void Put(WorkloadClient& client, const Operation& operation);
  void Delete(WorkloadClient& client, const Operation& operation);
  /// Several registers in one call, each an operation of its own: nothing ties them together.
  void GetSome(WorkloadClient& client, const Operation& operation);
  void PutSome(WorkloadClient& client, const Operation& operation);
  void DeleteSome(WorkloadClient& client, const Operation& operation);
  /// The operation's key and so many behind it, as far as there are any.
  std::vector<uint64_t> KeysOf(const Operation& operation, uint64_t more) const;
  std::vector<std::unique_ptr<Recorder::Pending>> BeginAll(WorkloadClient& client,
                                                           const std::vector<check::MicroOp>& micros);
  void Swap(WorkloadClient& client, const Operation& operation);
  check::Value Register(uint64_t key) { return recorder().Int(key); }
  check::Value NumberValue(const std::optional<uint64_t>& number) {
    return number ? recorder().Int(*number) : check::kNil;
  }

  std::vector<Known> known_;
  RangeDeletions range_deletions_{recorder()};
  Expiries expiries_{recorder()};
};

}  // namespace orrery
