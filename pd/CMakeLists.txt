# The placement driver as a value: what its log holds, and what follows from it. No network, no fibers of its own.
orrery_library(orrery_pd
  SOURCES
    state/config.cc state/records.cc state/command.cc state/pd_state.cc state/pd_machine.cc decisions.cc gc.cc keyspaces.cc
    settings_agreement.cc store_origins.cc
    settings.cc version_decisions.cc access_decisions.cc timeline.cc timestamp_oracle.cc id_pool.cc resolved_marks.cc
    plan/shards.cc plan/store_sets.cc topology.cc region_index.cc cluster_view.cc operator.cc plan/operator_safety.cc operators.cc
    plan/outlook.cc plan/placement.cc plan/repair_queue.cc plan/planner.cc requests.cc coordinator.cc plan/member_plan.cc
    plan/plan_lost.cc plan/plan_missing.cc plan/plan_down.cc plan/plan_drain.cc plan/plan_surplus.cc plan/plan_labels.cc
    plan/plan_leaders.cc plan/plan_balance.cc plan/plan_hot.cc plan/plan_merge.cc etcd/etcd_command.cc etcd/etcd_history.cc
    etcd/etcd_state.cc
  LIBRARIES orrery_region orrery_access_api orrery_pd_api orrery_api orrery_base)
# Models of clusters, which tests run for many steps.
orrery_library(orrery_pd_testing
  SOURCES testing/large_cluster.cc testing/model_cluster.cc
  LIBRARIES orrery_pd orrery_storage_testing)
orrery_test(orrery_pd_test
  SOURCES
    state/records_test.cc state/region_map_test.cc state/pd_state_test.cc decisions_test.cc timestamp_oracle_test.cc
    settings_agreement_test.cc store_origins_test.cc
    operators_test.cc plan/operator_safety_test.cc plan/planner_test.cc plan/convergence_test.cc
    plan/member_plan_test.cc plan/policy_test.cc region_index_test.cc resolved_marks_test.cc plan/scale_test.cc timeline_test.cc
  LIBRARIES orrery_pd_testing)
orrery_program(orrery_planner_bench SOURCES plan/planner_bench.cc LIBRARIES orrery_pd_testing)
add_test(NAME orrery_planner_settles COMMAND orrery_planner_bench 60 6000)
orrery_fuzz_target(orrery_pd_command_fuzz SOURCE fuzz/command_fuzz.cc LIBRARIES orrery_pd)

# The requests of etcd's clients, evaluated on that value.
orrery_library(orrery_pd_etcd
  SOURCES etcd/etcd_draft.cc etcd/etcd_keys.cc etcd/etcd_lessor.cc etcd/etcd_validation.cc etcd/etcd_watch_index.cc
    etcd/etcd_watchers.cc
  LIBRARIES orrery_pd orrery_etcd_proto)
orrery_test(orrery_pd_etcd_test SOURCES etcd/etcd_test.cc LIBRARIES orrery_pd_etcd)

# Its leader and its RPC services, which drive the value above.
orrery_library(orrery_pd_service
  SOURCES service/pd_leader.cc service/pd_leader_admin.cc service/pd_service.cc service/txn_driver.cc
    service/majority_clock.cc service/pd_leader_cluster.cc service/pd_leader_access.cc service/pd_leader_history.cc
    service/etcd_leader.cc service/keyspace_keeper.cc
  LIBRARIES orrery_pd_etcd orrery_client orrery_error_reply orrery_txn)
