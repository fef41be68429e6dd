# Reads TOML tables: for cluster.toml and for the files of the simulator.
orrery_library(orrery_table_reader SOURCES quantity.cc table_reader.cc LIBRARIES orrery_base fmt::fmt)

# cluster.toml.
orrery_library(orrery_store_config
  SOURCES store_config.cc cluster_config.cc config_knobs.cc machine_limits.cc setting_scopes.cc shards.cc
    store/settings/own_settings.cc
  LIBRARIES orrery_api orrery_pd_api orrery_region orrery_table_reader)
orrery_test(orrery_store_config_test
  SOURCES cluster_config_test.cc config_knobs_test.cc machine_limits_test.cc quantity_test.cc setting_scopes_test.cc
  LIBRARIES orrery_store_config
  DEFINITIONS ORRERY_REFERENCE_FILE="docs/reference/configuration.md")

# What a build is made of. A new commit recompiles one generated file of a few lines.
set(build_id ${CMAKE_BINARY_DIR}/gen/server/build_id.cc)
add_custom_target(orrery_build_id_text
  COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/cmake/build_id.py ${CMAKE_SOURCE_DIR} ${build_id}
  BYPRODUCTS ${build_id} COMMENT "build id" VERBATIM)
orrery_library(orrery_version SOURCES version.cc ${build_id})
add_dependencies(orrery_version orrery_build_id_text)

orrery_library(orrery_known_cluster SOURCES store/known_cluster.cc LIBRARIES orrery_pd_api orrery_runtime)

# The traffic of all stores together, and the page that shows the whole cluster.
orrery_library(orrery_cluster_heat SOURCES cluster_heat.cc LIBRARIES orrery_pd_api orrery_redis)
add_subdirectory(page)

# The services of a store, and the node that assembles them.
orrery_library(orrery_server
  SOURCES
    node.cc node/store_data.cc node/store_protocols.cc node/store_services.cc node_metrics.cc readiness.cc status_pages.cc
    store/admin_service.cc store/region_error.cc store/region_service.cc store/region_weight.cc store/store_agent.cc
    store/driver_placement.cc store/duplicate_search.cc store/pd_member_keeper.cc store/static_placement.cc
    store/disk_watch.cc store/lease_settings_check.cc store/process_service.cc store/store_reporter.cc store/version_gate.cc
    store/admission.cc store/maintenance_service.cc store/merge_driver.cc store/merge_service.cc store/orphan_remover.cc
    store/space_watch.cc store/traffic/load_meter.cc
    store/leader_handover.cc store/links/link_network.cc store/links/link_table.cc store/replica_sets.cc store/slow_verdict.cc
    store/store_fitness.cc tikv/call_forwarder.cc
    health/damage_repair.cc health/machines.cc health/stop_verdict.cc store/loop_load.cc
    health/unfinished_work.cc store/damage/replica_comparer.cc store/damage/scrubber.cc
    store/backup/backup_reads.cc store/backup/backup_service.cc store/backup/backup_writes.cc store/backup/pages.cc
    store/backup/fill_sessions.cc
    store/backup/raw_pins.cc store/message_file.cc store/settings/admission_request.cc store/settings/settings_keeper.cc
    node/start_sequence.cc join/directory.cc join/find_place.cc join/founding.cc join/founding_mark.cc join/id_choice.cc
    store/addresses/address_check.cc store/addresses/address_service.cc store/addresses/address_verdicts.cc
    store/addresses/address_watch.cc store/addresses/dialer.cc store/addresses/join_greeter.cc
    etcd/etcd_member.cc etcd/etcd_pages.cc etcd/etcd_service.cc etcd/etcd_watch_service.cc
    feed/watch_events.cc feed/watch_service.cc store/feed/backlog_index.cc store/feed/feed_service.cc store/feed/lock_pusher.cc
    store/feed/quiet_confirmation.cc
    store/raw/raw_keys.cc store/raw/raw_ranges.cc store/raw/raw_reader.cc store/raw/raw_service.cc
    store/raw/read_budget.cc store/traffic/traffic.cc
    store/txn/cluster_waits.cc store/txn/coprocessor.cc store/txn/ends.cc store/txn/garbage_collector.cc store/txn/inspection.cc
    store/txn/messages.cc store/txn/ranges.cc store/txn/reads.cc store/txn/transactions.cc store/txn/txn_service.cc
    store/txn/writes.cc redis/store_leaders.cc
    tikv/batch_commands.cc tikv/coprocessor_stream.cc tikv/region_splitter.cc tikv/store_methods.cc tikv/tikv_doors.cc tikv/tikv_keys.cc
    tikv/tikv_pd.cc tikv/tikv_pd_garbage.cc tikv/tikv_pd_pages.cc tikv/tikv_pd_regions.cc tikv/tinykv_methods.cc
    tikv/batch_coprocessor.cc tikv/client_gc.cc tikv/resolved_timestamp.cc tikv/resource_groups.cc
    tikv/v2_keys.cc tikv/visible_errors.cc
    page_access.cc store/access/access_control.cc store/access/audit_log.cc store/access/method_rules.cc
    store/access/password_checker.cc store/access/policy_keeper.cc store/access/request_keys.cc
    store/access/user_directory.cc store/txn/foreign_locks.cc tikv/guarded_methods.cc
    cleanup/cleaner.cc cleanup/cleanup_feed.cc cleanup/cleanup_summary.cc cleanup/cleanup_task.cc cleanup/dead_redis_rows.cc cleanup/expired_raw_rows.cc
    cleanup/store_cleanup.cc cleanup/timer_runner.cc store/txn/version_counts.cc store/txn/version_sweeper.cc
  LIBRARIES
    orrery_cluster_page orrery_backup_proto orrery_region_proto orrery_store_config orrery_known_cluster orrery_pd_service orrery_client orrery_txn orrery_coprocessor
    orrery_kv orrery_error_reply orrery_rpc orrery_http orrery_grpc orrery_redis orrery_tikv_proto orrery_watch_proto nlohmann_json::nlohmann_json)

orrery_fuzz_target(orrery_cluster_config_fuzz SOURCE fuzz/cluster_config_fuzz.cc LIBRARIES orrery_store_config)
orrery_fuzz_target(orrery_pd_api_fuzz SOURCE fuzz/pd_api_fuzz.cc LIBRARIES orrery_known_cluster)
orrery_fuzz_target(orrery_cleanup_summary_fuzz SOURCE fuzz/cleanup_summary_fuzz.cc LIBRARIES orrery_server)

orrery_test(orrery_store_parts_test
  SOURCES store/raw/read_budget_test.cc store/region_weight_test.cc store/traffic/key_limits_test.cc
    store/traffic/space_saving_test.cc store/links/link_table_test.cc store/slow_verdict_test.cc
    store/access/policy_keeper_test.cc store/addresses/address_verdicts_test.cc health/address_problems_test.cc
    health/machines_test.cc
    health/diagnosis_test.cc store/addresses/dialer_test.cc tikv/tikv_keys_test.cc store/feed/backlog_index_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_server orrery_sim orrery_storage_testing)
