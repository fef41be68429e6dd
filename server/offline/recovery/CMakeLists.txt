# Offline recovery after the permanent loss of a majority: survey, plan, apply.
orrery_library(orrery_recovery
  SOURCES
    apply_plan.cc census.cc clean_up.cc coverage.cc files.cc found_pieces.cc log_replay.cc make_plan.cc pd_founding.cc
    plan.cc plan_invariants.cc stopped_store.cc take_survey.cc
  LIBRARIES orrery_known_cluster orrery_pd orrery_txn orrery_kv orrery_region orrery_storage)
orrery_test(orrery_recovery_test
  SOURCES make_plan_test.cc
  LIBRARIES orrery_recovery orrery_encryption)
