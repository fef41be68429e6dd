#pragma once

#include <map>
#include <vector>

#include "api/keys/keys.h"
#include "faults/cluster/client_host.h"
#include "server/offline/recovery/plan.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Writes numbered values to raw and transactional keys, remembers what became of each write, and checks what a
/// recovered cluster returns. Each key has one writer. Functions that take a ClientHost suspend.
class WriteLedger {
 public:
  /// Even writers put raw keys, odd ones commit transactions of two keys.
  static constexpr uint32_t kWriters = 4;
  /// Of all its keys.
  static constexpr ByteView kPrefix = "ledger/";

  WriteLedger();

  /// Never returns.
  void RunWriter(ClientHost& host, uint32_t writer, Random random);
  Bytes DrawRowKey(Random& random) const { return keys_[random.Below(keys_.size())].row; }

  /// `bytes` are of a log entry that recovery has to replay: acknowledged raw writes in it must not be lost, even in a
  /// listed range.
  void NoteSurvivingEntry(ByteView bytes);

  /// Reads every key. Broken: "recovery-lost-write", "recovery-phantom-write". Errors: a key could not be read in time.
  Result<LawReport> Judge(ClientHost& host, const std::vector<recovery::LossRange>& listed, Deadline deadline);
  /// The present values, by row key. Errors: a key could not be read in time.
  Result<std::map<Bytes, Bytes>> ReadRows(ClientHost& host, Deadline deadline) const;
  /// Writes every key once more. Afterwards Judge expects these values, whatever is listed.
  Status Overwrite(ClientHost& host, Deadline deadline);

  /// The largest timestamp that a writer was given.
  Timestamp newest_timestamp() const { return newest_timestamp_; }

 private:
  enum class Outcome : uint8_t { kUnknown, kAcknowledged, kFailed };
  struct Write {
    Outcome outcome = Outcome::kUnknown;
    size_t partner = 0;  ///< The other key of its transaction; else the key itself.
    bool survives = false;
  };
  struct Key {
    KeyMode mode = KeyMode::kRaw;
    Bytes name;
    Bytes row;
    std::map<uint64_t, Write> writes;  ///< By number.
  };

  /// Both keys are the same for a raw write.
  Status WriteOnce(ClientHost& host, size_t first, size_t second, Random random, Deadline deadline);
  Status Commit(ClientHost& host, const std::map<Bytes, Bytes>& values, Random random, Deadline deadline);
  static Result<std::optional<Bytes>> Read(ClientHost& host, const Key& key, Deadline deadline);
  LawReport JudgeKey(const Key& key, const std::optional<Bytes>& value, const std::vector<recovery::LossRange>& listed,
                     Probes& probes) const;

  std::vector<Key> keys_;  ///< Key i belongs to writer i % kWriters.
  uint64_t last_number_ = 0;
  Timestamp newest_timestamp_;
};

}  // namespace orrery::faults
