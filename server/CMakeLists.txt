# Front ends, one a protocol.
add_subdirectory(door/http)
add_subdirectory(door/grpc)
add_subdirectory(door/redis)

# The client-facing messages: what clients link.
orrery_library(orrery_kv_api
  SOURCES kv_api.cc kv_api_names.cc
  SCHEMAS kv.fbs
  LIBRARIES orrery_api)
orrery_test(orrery_kv_api_test
  SOURCES kv_api_test.cc
  LIBRARIES orrery_kv_api)

# cluster.toml.
orrery_library(orrery_store_config
  SOURCES store_config.cc cluster_config.cc config_knobs.cc
  LIBRARIES orrery_region)
orrery_test(orrery_store_config_test
  SOURCES cluster_config_test.cc config_knobs_test.cc
  LIBRARIES orrery_store_config)
target_compile_definitions(orrery_store_config_test
  PRIVATE ORRERY_REFERENCE_FILE="${PROJECT_SOURCE_DIR}/docs/operations.md")

# What the placement driver is asked.
orrery_library(orrery_pd_api
  SOURCES known_cluster.cc pd_api.cc pd_admin_api.cc traffic/traffic_api.cc
  LIBRARIES orrery_pd)

# Redis' commands over transactions.
orrery_library(orrery_redis
  SOURCES
    redis/arguments.cc redis/batches.cc redis/bit_commands.cc redis/bit_field_commands.cc redis/channel_commands.cc
    redis/channels.cc redis/cluster_storage.cc redis/collection.cc redis/command.cc redis/common_string_command.cc
    redis/counter_commands.cc redis/embedded_storage.cc redis/gaps.cc redis/hash_commands.cc redis/key_commands.cc redis/key_walk.cc
    redis/layout.cc redis/list.cc redis/list_commands.cc redis/long_reply.cc redis/multi.cc
    redis/random_commands.cc redis/redis_node.cc
    redis/redis_transaction.cc redis/relay.cc redis/scan.cc redis/score_range_commands.cc redis/server_commands.cc
    redis/service.cc redis/session.cc redis/session_commands.cc redis/set_commands.cc redis/shared.cc redis/sort_commands.cc
    redis/sorted_set.cc redis/sorted_set_commands.cc redis/sorted_set_unions.cc redis/stream.cc redis/stream_commands.cc
    redis/string_commands.cc redis/subscriptions.cc redis/sweeper.cc
  LIBRARIES orrery_client orrery_embedded orrery_redis_door orrery_http fmt::fmt)
orrery_test(orrery_redis_test
  SOURCES
    redis/arguments_test.cc redis/collections_test.cc redis/layout_test.cc redis/redis_fixture.cc redis/redis_node_test.cc
    redis/redis_test.cc redis/relay_test.cc redis/sorted_set_test.cc redis/value_size_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_redis orrery_client_testing orrery_sim)
orrery_test(orrery_redis_limits_test
  SOURCES redis/limits_test.cc redis/property_test.cc redis/service_fixture.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_redis orrery_client_testing orrery_sim orrery_workloads)

# What a build is made of. A new commit recompiles one generated file of a few lines.
set(build_id ${CMAKE_BINARY_DIR}/gen/server/build_id.cc)
add_custom_target(orrery_build_id_text
  COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/faults/capsule/build_id.py ${CMAKE_SOURCE_DIR} ${build_id}
  BYPRODUCTS ${build_id} COMMENT "build id" VERBATIM)
orrery_library(orrery_version SOURCES version.cc ${build_id})
add_dependencies(orrery_version orrery_build_id_text)

# A whole store.
orrery_library(orrery_server
  SOURCES
    node.cc admin_service.cc node_metrics.cc pd_leader.cc pd_leader_admin.cc pd_service.cc region_error.cc
    region_service.cc region_weight.cc status_pages.cc store_agent.cc
    raw/expiry_sweeper.cc raw/raw_keys.cc raw/raw_ranges.cc raw/raw_reader.cc raw/raw_service.cc
    tikv/batch_commands.cc tikv/coprocessor_stream.cc tikv/region_splitter.cc tikv/store_methods.cc tikv/tikv_doors.cc tikv/tikv_keys.cc
    tikv/tikv_pd.cc tikv/tikv_pd_garbage.cc tikv/tikv_pd_pages.cc tikv/tikv_pd_regions.cc tikv/tinykv_methods.cc
    tikv/v2_keys.cc traffic/key_limits.cc traffic/traffic.cc
    txn/cluster_waits.cc txn/coprocessor.cc txn/driver_api.cc txn/ends.cc txn/garbage_collector.cc txn/inspection.cc txn/messages.cc
    txn/ranges.cc txn/reads.cc txn/transactions.cc txn/txn_driver.cc txn/txn_service.cc txn/writes.cc
    readiness.cc tikv/visible_errors.cc
  LIBRARIES
    orrery_region_proto orrery_store_config orrery_pd_api orrery_client orrery_kv_api orrery_txn orrery_coprocessor orrery_kv orrery_region
    orrery_rpc orrery_http orrery_grpc orrery_redis orrery_tikv_proto nlohmann_json::nlohmann_json)

orrery_fuzz_target(orrery_cluster_config_fuzz SOURCE fuzz/cluster_config_fuzz.cc LIBRARIES orrery_store_config)
orrery_fuzz_target(orrery_kv_api_fuzz SOURCE fuzz/kv_api_fuzz.cc LIBRARIES orrery_kv_api)
orrery_fuzz_target(orrery_pd_api_fuzz SOURCE fuzz/pd_api_fuzz.cc LIBRARIES orrery_pd_api)

# Stories about whole clusters, in the simulated world.
orrery_library(orrery_cluster_fixture
  SOURCES cluster_fixture.cc
  LIBRARIES orrery_server orrery_client orrery_sim)
orrery_test(orrery_cluster_test
  SOURCES
    cluster_test.cc split_test.cc placement_test.cc sleep_test.cc status_test.cc region_weight_test.cc raw/raw_test.cc
    tikv/coprocessor_stream_test.cc tikv/random_requests_test.cc tikv/tikv_doors_test.cc
    traffic/key_limits_test.cc traffic/space_saving_test.cc traffic/traffic_test.cc txn/client_test.cc txn/sql_test.cc txn/txn_test.cc value_size_test.cc
    startup_test.cc raw/mixed_batch_test.cc txn/garbage_collection_test.cc txn/large_requests_test.cc txn/crossed_prewrites_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_cluster_fixture orrery_coprocessor_testing orrery_grpc_test_client orrery_storage_testing)
orrery_test(orrery_tikv_test
  SOURCES
    tikv/fair_locking_test.cc tikv/refusals_test.cc tikv/request_sequences_test.cc
    tikv/timestamp_forwarding_test.cc tikv/testing/request_filler.cc tikv/testing/routing_client.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_cluster_fixture orrery_coprocessor_testing orrery_grpc_test_client)
