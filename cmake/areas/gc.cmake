target_sources(orrery_client PRIVATE client/manual_transaction.cc)
target_sources(orrery_workloads PRIVATE workloads/txn/abandon_workload.cc)
orrery_test(orrery_gc_test
  SOURCES server/txn/garbage_collection_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_cluster_fixture orrery_grpc_test_client)
add_test(NAME bad_input_gc
         COMMAND python3 ${PROJECT_SOURCE_DIR}/tests/bad_input/gc_test.py $<TARGET_FILE:orrery> $<TARGET_FILE:orrery-sim>)
