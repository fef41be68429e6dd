# The interpreter and its libraries, which alone see Lua's headers.
orrery_library(orrery_lua
  SOURCES
    lua/heap.cc lua/interpreter.cc lua/json.cc lua/message_pack.cc lua/pattern.cc lua/pattern_functions.cc
    lua/redis_library.cc lua/register_function.cc lua/replies.cc lua/sandbox.cc lua/sha1.cc lua/string_table.cc lua/struct.cc
  LIBRARIES orrery_redis_door fmt::fmt)
# Statically, because lua/string_table.cc replaces a function inside the library.
target_link_libraries(orrery_lua PRIVATE liblua5.1-cjson.a liblua5.1-bitop.a liblua5.1.a PkgConfig::md ${CMAKE_DL_LIBS})
target_include_directories(orrery_lua SYSTEM PRIVATE ${lua_INCLUDE_DIRS})
target_link_options(orrery_lua INTERFACE LINKER:--wrap=luaS_newlstr LINKER:--undefined=__wrap_luaS_newlstr)

# Redis' commands over transactions. README.md gives the order of the folders.
orrery_library(orrery_redis
  SOURCES
    data/access.cc data/channels.cc data/cursors.cc data/embedded_backups.cc data/embedded_storage.cc data/errors.cc
    data/event_setting.cc data/events.cc
    data/gaps.cc data/glob.cc data/key_walk.cc data/layout.cc data/member_rows.cc data/memory_storage.cc
    data/publisher_order.cc data/rank_index.cc data/redis_transaction.cc data/row_sampler.cc data/dead_rows.cc
    data/slots.cc data/sweep_counts.cc data/turns.cc data/waits.cc
    cluster/cluster_changes.cc
    cluster/cluster_storage.cc cluster/cluster_transaction.cc cluster/forward_message.cc cluster/forward_server.cc
    cluster/forwarder.cc cluster/push_follower.cc cluster/push_log.cc cluster/queries.cc cluster/relay.cc
    cluster/relay_link.cc cluster/relay_message.cc cluster/roster.cc cluster/slot_map.cc cluster/store_status.cc
    commands/cluster_scopes.cc
    commands/admin/channel_commands.cc commands/admin/client_command.cc commands/admin/command_command.cc
    commands/admin/info_command.cc commands/admin/monitor.cc commands/admin/server_commands.cc
    commands/admin/session_commands.cc commands/admin/topology_commands.cc commands/arguments.cc
    commands/collections/collection.cc commands/collections/hash_commands.cc commands/collections/list.cc
    commands/collections/list_commands.cc commands/collections/random_commands.cc commands/collections/random_members.cc
    commands/collections/score_range_commands.cc commands/collections/set_commands.cc commands/collections/sorted_set.cc
    commands/collections/sorted_set_commands.cc commands/collections/sorted_set_unions.cc commands/command.cc
    commands/key_commands.cc commands/long_reply.cc commands/permissions.cc commands/scan.cc commands/sort_commands.cc
    commands/streams/admin_commands.cc commands/streams/claim_commands.cc commands/streams/delivery_commands.cc
    commands/streams/group.cc commands/streams/id_spans.cc
    commands/streams/info_commands.cc commands/streams/pending_command.cc commands/streams/progress.cc
    commands/streams/stream.cc commands/streams/stream_commands.cc commands/streams/stream_ids.cc
    commands/streams/stream_reads.cc commands/strings/bit_commands.cc commands/strings/bit_field_commands.cc
    commands/strings/common_string_command.cc commands/strings/counter_commands.cc commands/strings/hyperloglog.cc
    commands/strings/hyperloglog_commands.cc commands/strings/string.cc commands/strings/string_commands.cc
    commands/subcommands.cc commands/event_names.cc commands/admin/tracking.cc commands/admin/tracking_commands.cc
    lua/script_commands.cc lua/script_run.cc lua/script_store.cc lua/scripts.cc
    session/all_commands.cc session/batches.cc session/multi.cc session/redelivery.cc session/redis_node.cc
    session/service.cc session/session.cc session/authorization.cc session/subscriptions.cc session/sweeper.cc
    session/forwarded_work.cc session/forwarding.cc session/executor.cc
    session/change_follower.cc session/cluster_session.cc session/session_tracking.cc
    commands/admin/acl_command.cc commands/admin/config_command.cc commands/admin/redaction.cc commands/object_commands.cc
    data/field_expiries.cc commands/collections/hash.cc commands/collections/field_expiry_commands.cc
    commands/geo/geo_commands.cc commands/geo/geo_search.cc commands/geo/geo_words.cc commands/geo/geometry.cc
    commands/dump/dump_command.cc commands/dump/packs.cc commands/dump/rdb.cc commands/dump/restore_command.cc
    commands/dump/stream_payload.cc lua/function_commands.cc lua/library_store.cc
  LIBRARIES
    orrery_access_api orrery_client orrery_due_ranges orrery_embedded orrery_lua orrery_redis_door orrery_http orrery_stall_watch fmt::fmt)
target_link_libraries(orrery_redis PRIVATE OpenSSL::Crypto PkgConfig::isal)

set(test_libraries orrery_sim_rocks_hooks orrery_redis orrery_client_testing orrery_resp_client orrery_sim)
orrery_test(orrery_redis_test
  SOURCES
    cluster/forwarder_test.cc cluster/relay_test.cc
    commands/arguments_test.cc commands/collections/sorted_set_test.cc commands/geo/geometry_test.cc data/layout_test.cc
    data/prefix_index_test.cc
    data/publisher_order_test.cc testing/collections_test.cc testing/redis_fixture.cc testing/redis_node_test.cc testing/redis_test.cc
    testing/storage_errors_test.cc testing/value_size_test.cc
  LIBRARIES ${test_libraries})
orrery_test(orrery_redis_limits_test
  SOURCES testing/limits_test.cc testing/service_fixture.cc testing/stores_test.cc
  LIBRARIES ${test_libraries})
foreach(part IN ITEMS field_expiry functions groups lua members topology)
  orrery_test(orrery_redis_${part}_test
    SOURCES testing/${part}_test.cc testing/service_fixture.cc
    LIBRARIES ${test_libraries})
endforeach()
foreach(name IN ITEMS commands forwarded_work other_store payload)
  orrery_fuzz_target(orrery_redis_${name}_fuzz SOURCE testing/${name}_fuzz.cc LIBRARIES orrery_redis orrery_resp_client)
endforeach()
