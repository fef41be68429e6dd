find_package(Python3 REQUIRED COMPONENTS Interpreter)

add_test(NAME histories
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/histories_test.py $<TARGET_FILE:orrery>
                 $<TARGET_FILE:orrery-sim>)
set_tests_properties(histories PROPERTIES TIMEOUT 120)

# Lower layers, judged by the checkers of workloads/.
orrery_test(orrery_kv_history_test
  SOURCES linearizability_test.cc ../../raft/kv/testing/fake_cluster.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_kv orrery_storage_testing orrery_check)
orrery_test(orrery_embedded_history_test
  SOURCES core_sim_test.cc ../../storage/testing/sim_harness.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_embedded orrery_storage_testing orrery_sim orrery_check)
