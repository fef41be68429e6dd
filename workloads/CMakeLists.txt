# Laws and checkers. Each folder is its own library.
add_subdirectory(check)
include(redis/sources.cmake)

orrery_library(orrery_workloads
  SOURCES batch_workload.cc cluster_time.cc counter_workload.cc expiries.cc judge.cc operation.cc outcome.cc range_deletions.cc recorder.cc
          boundaries.cc recording_workload.cc refusals.cc ${redis_workload_sources}
          register_workload.cc set_workload.cc timestamp_workload.cc txn/bank_workload.cc
          txn/claim_workload.cc txn/index_workload.cc txn/isolation_workload.cc txn/on_call_workload.cc txn/package_row.cc
          txn/reread_workload.cc
          txn/transactional_workload.cc values.cc workload.cc workload_table.cc
          txn/abandon_workload.cc txn/abort_audit.cc txn/audited_commit.cc txn/bulk_workload.cc txn/foreign_workload.cc
          txn/hot_lock_workload.cc txn/keyspaces_workload.cc txn/ledger_workload.cc txn/overtaken_workload.cc
          txn/protocol_client.cc txn/protocol_reads.cc txn/protocol_writes.cc txn/stepwise_workload.cc txn/version_ledger.cc
          backup/backup_operator.cc backup/backup_workload.cc backup/job_hold.cc backup/raw_history.cc
          etcd/etcd_episode.cc etcd/etcd_ledger.cc etcd/etcd_model.cc etcd/etcd_workload.cc
          feed/erasable_keys.cc feed/feed_consumer.cc feed/feed_follower.cc feed/feed_position.cc feed/feed_workload.cc
          sql/analyze.cc sql/cell.cc sql/expression.cc sql/select.cc sql/sql_workload.cc sql/table.cc
          admin/admin_workload.cc admin/gc_client.cc admin/key_limit_workload.cc admin/late_copies.cc admin/metadata_workload.cc
          admin/settings_workload.cc admin/shards_workload.cc admin/upgrade_workload.cc
          admin/region_audit.cc admin/routing_workload.cc admin/safe_point_workload.cc admin/topology_checks.cc
          admin/undisturbed.cc admin/v1_routing.cc
          access/access_workload.cc access/open_streams.cc access/revocation_rounds.cc access/tenant_requests.cc access/tenants.cc
          requests/admin_requests.cc requests/episode.cc requests/episode_runner.cc requests/grant_model.cc
          requests/granted_areas.cc requests/message_fields.cc
          requests/modelled_methods.cc requests/raw_model.cc requests/region_channel.cc
          requests/request_generator.cc requests/requests_workload.cc requests/response_check.cc requests/txn_model.cc
          requests/txn_model_ends.cc requests/txn_model_locks.cc requests/txn_model_reads.cc
  LIBRARIES orrery_backup orrery_client orrery_check orrery_pd_api orrery_redis orrery_resp_client orrery_region_proto orrery_sql_proto orrery_tikv_proto
            orrery_watch_proto
            nlohmann_json::nlohmann_json)
orrery_test(orrery_workloads_test
  SOURCES backup/job_hold_test.cc backup/raw_history_test.cc etcd/etcd_ledger_test.cc etcd/etcd_model_test.cc
          feed/erasable_keys_test.cc feed/feed_position_test.cc requests/raw_limits_test.cc
          timestamp_workload_test.cc txn/package_row_test.cc values_test.cc
          txn/abort_audit_test.cc txn/version_ledger_test.cc vanishing_values_test.cc admin/region_audit_test.cc
  LIBRARIES orrery_workloads)
orrery_test(orrery_redis_workloads_test SOURCES ${redis_workload_tests} LIBRARIES orrery_workloads)

orrery_test(orrery_requests_test
  SOURCES requests/response_check_test.cc ../tests/cluster/generated_requests_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_cluster_fixture)

# Our client over TiKV's protocol, for the simulator and for `orrery workload run --grpc`.
orrery_library(orrery_tikv_network
  SOURCES tikv/api_v2.cc tikv/grpc_line.cc tikv/grpc_pd_gateway.cc tikv/tikv_methods.cc tikv/tikv_network.cc
  LIBRARIES orrery_grpc_test_client orrery_server)
