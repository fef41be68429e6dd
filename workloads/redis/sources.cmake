# The Redis workload's part of orrery_workloads and of its test. Paths are relative to workloads/.
set(redis_workload_sources
  redis/invariants/board_law.cc redis/invariants/lock_law.cc redis/invariants/queue_law.cc redis/redis_model.cc
  redis/redis_workload.cc redis/several_keys.cc redis/invariants/shelf_law.cc
  redis/invariants/broadcast_check.cc redis/operations/cache_operations.cc redis/caching_client.cc
  redis/invariants/channel_invariant.cc redis/command_grammar.cc redis/operations/command_operations.cc redis/connection_script.cc
  redis/keyspace_client.cc redis/invariants/keyspace_invariant.cc redis/link.cc redis/reference.cc redis/command_patterns.cc
  redis/invariants/row_check.cc redis/operations/group_operations.cc redis/operations/redelivery_operations.cc
  redis/operations/script_operations.cc redis/invariants/stream_invariant.cc redis/invariants/wakeup_check.cc
  redis/operations/payload_draws.cc redis/redis_user.cc redis/operations/restricted_operations.cc redis/watch_model.cc
  redis/operations/large_value_draws.cc redis/operations/large_value_operations.cc redis/invariants/read_order_check.cc
  redis/invariants/cluster_view_check.cc redis/invariants/expiry_check.cc redis/sequential_model.cc redis/operations/sequential_operations.cc)
set(redis_workload_tests redis/command_table_test.cc redis/invariants/invariants_test.cc redis/invariants/laws_test.cc
  redis/invariants/expiry_check_test.cc redis/invariants/row_check_test.cc redis/sequential_model_test.cc)

orrery_test(orrery_redis_property_test
  SOURCES redis/operations/large_values_test.cc redis/property_test.cc ${CMAKE_SOURCE_DIR}/server/redis/testing/service_fixture.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_workloads orrery_client_testing orrery_sim)
