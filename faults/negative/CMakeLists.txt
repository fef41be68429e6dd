# Tests in which each invariant fails. tests/lint/tested_invariants.py checks that none is without one.
orrery_library(orrery_saboteur
  SOURCES sabotaged_run.cc saboteur.cc
  LIBRARIES orrery_faults)
orrery_test(orrery_negative_test
  SOURCES
    joining_test.cc lineage_test.cc two_sided_test.cc omission_sabotage_test.cc
    cluster_invariants_test.cc memory_invariant_test.cc slow_store_invariant_test.cc recovery_drill_test.cc redis_sabotage_test.cc
    replica_invariants_test.cc rest_check_test.cc maintenance_invariant_test.cc workload_sabotage_test.cc
  LIBRARIES orrery_sim_interpose orrery_sim_rocks_hooks orrery_saboteur)
