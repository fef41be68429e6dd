# Checks of the state inside nodes. They and their test name private members (component_checks.h).
orrery_library(orrery_state_checks
  SOURCES
    leader_checks.cc placement_checks.cc progress_checks.cc redis_checks.cc region_checks.cc
    replica_checks.cc service_checks.cc state_checker.cc state_rules.cc transaction_checks.cc
    lease_checks.cc read_cache_checks.cc
  LIBRARIES orrery_key_text orrery_oracles orrery_server orrery_sim orrery_tracer)
target_compile_options(orrery_state_checks PRIVATE -fno-access-control)
target_link_libraries(orrery_faults PUBLIC orrery_state_checks)

orrery_test(orrery_state_checks_test ALONE
  SOURCES ascending_lookup_test.cc fiber_promises_test.cc state_checker_test.cc state_rules_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_faults)
target_compile_options(orrery_state_checks_test PRIVATE -fno-access-control)
