#pragma once

#include <vector>

#include "faults/decisions/trial.h"

namespace orrery::faults::decisions {

Subject PlannerSubject();
Subject PdMembersSubject();
Subject StoreLifecycleSubject();
Subject SafePointSubject();
Subject AccessSubject();
Subject TransactionsSubject();
Subject GarbageSubject();
Subject RaftMembersSubject();
Subject MergeSubject();
Subject RegionStateSubject();
Subject LogRetentionSubject();
Subject DepartureSubject();
Subject RecoverySubject();

inline std::vector<Subject> AllSubjects() {
  return {PlannerSubject(),      PdMembersSubject(), StoreLifecycleSubject(), SafePointSubject(), AccessSubject(),
          TransactionsSubject(), GarbageSubject(),   RaftMembersSubject(),    MergeSubject(),     RegionStateSubject(),
          LogRetentionSubject(), DepartureSubject(), RecoverySubject()};
}

}  // namespace orrery::faults::decisions
