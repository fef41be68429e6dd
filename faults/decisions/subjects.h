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
Subject AdmissionSubject();
Subject SpaceLevelSubject();
Subject SlowStoreSubject();
Subject LockResolutionSubject();

inline std::vector<Subject> AllSubjects() {
  return {PlannerSubject(),       PdMembersSubject(),    StoreLifecycleSubject(), SafePointSubject(),
          AccessSubject(),        TransactionsSubject(), GarbageSubject(),        RaftMembersSubject(),
          MergeSubject(),         RegionStateSubject(),  LogRetentionSubject(),   DepartureSubject(),
          RecoverySubject(),      AdmissionSubject(),    SpaceLevelSubject(),     SlowStoreSubject(),
          LockResolutionSubject()};
}

}  // namespace orrery::faults::decisions
