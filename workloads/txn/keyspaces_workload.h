#pragma once

#include "workloads/txn/ledger_workload.h"

namespace orrery {

/// A workload whose transactions write, delete, read and scan the same key names in three keyspaces: the default one
/// and two neighbours. Scans also run to the end of a keyspace, and clients resolve each other's locks.
class KeyspacesWorkload final : public LedgerWorkload {
 public:
  static constexpr std::string_view kName = "keyspaces";
  static constexpr std::string_view kLaw = "transactions on equal keys in different keyspaces never affect each other";

  using LedgerWorkload::LedgerWorkload;

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;
};

}  // namespace orrery
