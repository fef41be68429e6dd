# Stories about whole clusters, in the simulated world.
orrery_library(orrery_cluster_fixture
  SOURCES cluster_fixture.cc large_scene.cc
  LIBRARIES orrery_faults)
set(libraries orrery_sim_rocks_hooks orrery_cluster_fixture orrery_coprocessor_testing orrery_grpc_test_client
  orrery_storage_testing)

orrery_test(orrery_cluster_test
  SOURCES cluster_test.cc placement_test.cc sleep_test.cc split_test.cc startup_test.cc status_test.cc timeouts_test.cc
          ended_leadership_test.cc late_copies_test.cc
  LIBRARIES ${libraries} orrery_current_regions)
orrery_test(orrery_duplicate_store_test SOURCES addressed_network.cc duplicate_store_test.cc LIBRARIES ${libraries})
orrery_test(orrery_cluster_raw_test
  SOURCES raw/mixed_batch_test.cc raw/raw_test.cc traffic_test.cc value_size_test.cc
  LIBRARIES ${libraries})
orrery_test(orrery_cluster_txn_test
  SOURCES txn/client_test.cc txn/crossed_prewrites_test.cc txn/garbage_collection_test.cc txn/large_requests_test.cc
    txn/nested_requests_test.cc txn/request_counts_test.cc txn/read_limits_test.cc txn/sql_test.cc txn/txn_test.cc
  LIBRARIES ${libraries})
orrery_test(orrery_tikv_test
  SOURCES
    tikv/coprocessor_stream_test.cc tikv/fair_locking_test.cc tikv/operator_status_test.cc tikv/random_requests_test.cc
    tikv/refusals_test.cc tikv/request_sequences_test.cc tikv/routing_client.cc tikv/tikv_doors_test.cc
    tikv/call_forwarding_test.cc tikv/large_answers_test.cc tikv/timestamp_forwarding_test.cc
  LIBRARIES ${libraries})
orrery_test(orrery_redis_leader_test SOURCES redis_executor_test.cc redis_leader_test.cc LIBRARIES ${libraries})
foreach(name IN ITEMS access audit cleanup cluster_page damage half_broken leader_address log_room operations
    pd_leader redis_storage revocation space stall time)
  orrery_test(orrery_${name}_test SOURCES ${name}_test.cc LIBRARIES ${libraries})
endforeach()
orrery_test(orrery_cluster_feed_test SOURCES change_log_test.cc feed_cost_test.cc feed_test.cc LIBRARIES ${libraries})
orrery_test(orrery_cluster_backup_test SOURCES backup_test.cc fill_test.cc LIBRARIES ${libraries})
orrery_test(orrery_pd_cluster_test
  SOURCES tikv/etcd_cluster_test.cc tikv/pd_deposed_leader_test.cc tikv/pd_methods_test.cc tikv/raw_families_test.cc
    tikv/version_gate_test.cc pd_scale_test.cc caught_up_test.cc pd_members_test.cc
    keyspaces_test.cc settings_test.cc
  LIBRARIES orrery_sim_interpose orrery_sim_rocks_hooks orrery_cluster_fixture)
orrery_program(orrery_large_cluster COMMAND
  SOURCES large_cluster_main.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_cluster_fixture)
add_test(NAME orrery_large_cluster_survives COMMAND orrery_large_cluster 12 96)
orrery_test(orrery_interleavings_test
  SOURCES interleavings_test.cc
  LIBRARIES orrery_sim_interpose orrery_sim_rocks_hooks orrery_cluster_fixture orrery_grpc_test_client)
orrery_test(orrery_redis_allocations_test
  SOURCES redis_allocations_test.cc redis_spread_test.cc write_budgets_test.cc
  LIBRARIES orrery_sim_interpose orrery_sim_rocks_hooks orrery_cluster_fixture)
# It observes private members, as faults/state does.
orrery_test(orrery_lost_answers_test ALONE
  SOURCES methods/lost_answers_test.cc methods/method_samples.cc methods/method_scene.cc methods/store_state.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_cluster_fixture)
target_compile_options(orrery_lost_answers_test PRIVATE -fno-access-control)
