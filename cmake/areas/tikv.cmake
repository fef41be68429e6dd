target_sources(orrery_server PRIVATE server/tikv/visible_errors.cc)
orrery_test(orrery_tikv_test
  SOURCES
    server/tikv/fair_locking_test.cc server/tikv/refusals_test.cc server/tikv/request_sequences_test.cc
    server/tikv/timestamp_forwarding_test.cc server/tikv/testing/request_filler.cc server/tikv/testing/routing_client.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_cluster_fixture orrery_coprocessor_testing orrery_grpc_test_client)
