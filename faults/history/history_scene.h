#pragma once

#include <map>
#include <string>

#include "api/keys/keys.h"
#include "client/backup/repository.h"
#include "faults/history/lineage.h"
#include "faults/recovery/later_cluster.h"
#include "workloads/backup/memory_store.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// The state that the clients of a HistoryDrill share. It outlives their processes, and every cluster.
struct HistoryScene {
  /// Of a single step of a client.
  static constexpr Duration kPatience = seconds(3);
  /// The keyspace that is deleted and created again.
  static constexpr char kTenant[] = "tenant";

  /// Reports a broken invariant, unless `complaint` is empty. The first report counts.
  void Check(const char* kind, const std::string& where, const std::string& complaint) {
    if (complaint.empty() || verdict.verdict == LawReport::Verdict::kBroken) return;
    verdict = LawReport::Broken("history-mixed", where + ": " + complaint, kind);
  }

  Lineage lineage;
  MemoryObjectStore objects;
  backup::Repository repository{objects};
  LawReport verdict;
};

}  // namespace orrery::faults
