# Redis' commands over transactions.
orrery_library(orrery_redis
  SOURCES
    arguments.cc batches.cc bit_commands.cc bit_field_commands.cc channel_commands.cc
    channels.cc cluster_storage.cc cluster_turns.cc collection.cc command.cc common_string_command.cc
    counter_commands.cc embedded_backups.cc embedded_storage.cc gaps.cc hash_commands.cc key_commands.cc key_walk.cc
    layout.cc list.cc list_commands.cc long_reply.cc multi.cc
    push_follower.cc push_log.cc random_commands.cc redis_node.cc
    redis_transaction.cc relay.cc scan.cc score_range_commands.cc server_commands.cc
    service.cc session.cc session_commands.cc set_commands.cc shared.cc sort_commands.cc
    sorted_set.cc sorted_set_commands.cc sorted_set_unions.cc stream.cc stream_commands.cc
    string_commands.cc subscriptions.cc sweeper.cc turn_arbiter.cc
    access.cc read_cache.cc redelivery.cc session_access.cc subcommands.cc
  LIBRARIES orrery_access_api orrery_client orrery_embedded orrery_redis_door orrery_http fmt::fmt)
orrery_test(orrery_redis_test
  SOURCES
    arguments_test.cc collections_test.cc layout_test.cc redis_fixture.cc redis_node_test.cc
    redis_test.cc relay_test.cc sorted_set_test.cc storage_errors_test.cc value_size_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_redis orrery_client_testing orrery_sim)
orrery_test(orrery_redis_limits_test
  SOURCES limits_test.cc property_test.cc service_fixture.cc stores_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_redis orrery_client_testing orrery_sim orrery_workloads)
foreach(part IN ITEMS groups hyperloglog lua members topology)
  include(${part}/sources.cmake)
endforeach()
