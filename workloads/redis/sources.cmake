# The Redis workload's part of orrery_workloads and of its test. Paths are relative to workloads/.
set(redis_workload_sources
  redis/board_law.cc redis/lock_law.cc redis/queue_law.cc redis/redis_model.cc
  redis/redis_workload.cc redis/several_keys.cc redis/shelf_law.cc
  redis/broadcast_check.cc redis/cache_operations.cc redis/caching_client.cc redis/channel_invariant.cc redis/command_grammar.cc redis/command_operations.cc redis/connection_script.cc
  redis/keyspace_client.cc redis/keyspace_invariant.cc redis/link.cc redis/reference.cc redis/command_patterns.cc redis/row_check.cc
  redis/group_operations.cc redis/redelivery_operations.cc redis/script_operations.cc redis/stream_invariant.cc redis/wakeup_check.cc
  redis/payload_draws.cc redis/redis_user.cc redis/restricted_operations.cc redis/watch_model.cc
  redis/large_value_draws.cc redis/large_value_operations.cc redis/read_order_check.cc redis/sequential_model.cc redis/sequential_operations.cc)
set(redis_workload_tests redis/command_table_test.cc redis/invariants_test.cc redis/laws_test.cc redis/row_check_test.cc
  redis/sequential_model_test.cc)

orrery_test(orrery_redis_property_test
  SOURCES redis/large_values_test.cc redis/property_test.cc ${CMAKE_SOURCE_DIR}/server/redis/testing/service_fixture.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_workloads orrery_client_testing orrery_sim)
