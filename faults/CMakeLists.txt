# Scenarios: pure.
orrery_library(orrery_scenario
  SOURCES scenario/fault_kind.cc scenario/generator.cc scenario/scenario.cc scenario/scenario_folder.cc
    scenario/scenario_text.cc scenario/shared_blocks.cc
  LIBRARIES orrery_store_config orrery_table_reader orrery_workloads)
orrery_embed_text(orrery_scenario kSharedScenarioBlocks ${CMAKE_SOURCE_DIR}/workloads/scenarios/shared/blocks.toml)
orrery_test(orrery_scenario_test
  SOURCES scenario/generator_test.cc scenario/scenario_test.cc scenario/shared_blocks_test.cc
  LIBRARIES orrery_scenario)

orrery_fuzz_target(orrery_scenario_fuzz SOURCE fuzz/scenario_fuzz.cc LIBRARIES orrery_scenario)

orrery_library(orrery_violation_mark SOURCES run/violation.cc)

add_subdirectory(process)
add_subdirectory(module)
add_subdirectory(capsule)
add_subdirectory(shrink)
add_subdirectory(trace)
add_subdirectory(explain)

# The safety invariants of replicas, for simulated runs and for story tests alike.
orrery_library(orrery_oracles
  SOURCES
    cluster/electorate.cc invariants/ciphertext_invariant.cc invariants/durability_oracle.cc invariants/log_durability.cc invariants/oracles.cc
    invariants/raft_laws.cc invariants/read_law.cc invariants/region_laws.cc
  LIBRARIES orrery_kv_api orrery_region orrery_sim orrery_violation_mark)

# A cluster in the simulated world, what breaks it, and what judges it.
orrery_library(orrery_faults
  SOURCES
    cluster/client_host.cc cluster/operation_feed.cc cluster/region_budget.cc cluster/answer_tap.cc cluster/sim_cluster.cc
    cluster/cluster_operator.cc cluster/cluster_operator_compare.cc cluster/cluster_operator_founding.cc
    cluster/cluster_shape.cc cluster/damage_ledger.cc cluster/low_space.cc
    cluster/machines.cc cluster/sim_cluster_placement.cc cluster/sim_dialer.cc
    cluster/sim_cluster_progress.cc cluster/steady_writer.cc
    inject/disk_crashes.cc inject/job_stalls.cc inject/procedure_watch.cc
    inject/anchor_watch.cc inject/fault_executor.cc inject/fault_executor_network.cc inject/fault_executor_node.cc
    inject/fault_replay.cc inject/fault_resolver.cc inject/garbage.cc inject/low_memory.cc inject/message_filters.cc
    inject/failing_calls.cc inject/frozen_faults.cc inject/nemesis.cc inject/port_stranger.cc inject/region_operator.cc inject/short_timeouts.cc
    inject/stranger.cc inject/table_rot.cc inject/maintenance_operator.cc invariants/maintenance_invariant.cc
    invariants/failed_write_law.cc invariants/operation_bound.cc
    invariants/cluster_clock_invariant.cc invariants/membership_law.cc invariants/outcome_watch.cc invariants/unknown_law.cc
    cluster/stray_settings.cc invariants/settings_invariant.cc invariants/clock_watch.cc
    invariants/memory_invariant.cc invariants/slow_store_invariant.cc invariants/snapshot_cost_invariant.cc invariants/trouble_log.cc
    invariants/disk_invariants.cc invariants/invariant_list.cc invariants/stop_permit_invariant.cc
    history/application.cc history/archivist.cc history/feed_copy.cc history/history_drill.cc history/lineage.cc
    history/staying_client.cc
    joining/drill_names.cc joining/joined_cluster.cc joining/joining_drill.cc
    recovery/backup_drill.cc recovery/offline_tool.cc recovery/later_cluster.cc recovery/recovery_drill.cc
    recovery/write_ledger.cc
    run/client_runner.cc run/client_setup.cc run/liveness_phases.cc run/determinism.cc run/findings.cc
    run/recording.cc run/replay_verdict.cc run/signature.cc run/simulation.cc run/simulation_report.cc
    run/cost_meter.cc run/final_drain.cc run/final_scan.cc run/rest_check.cc cluster/sim_observer.cc scenario/run_plan.cc
  LIBRARIES orrery_tikv_network orrery_capsule orrery_oracles orrery_process orrery_recovery orrery_server orrery_sim orrery_tracer
    nlohmann_json::nlohmann_json)
orrery_test(orrery_faults_test
  SOURCES
    cluster/electorate_test.cc cluster/region_budget_test.cc cluster/answer_tap_test.cc cluster/sim_cluster_test.cc
    inject/drawn_sites_test.cc inject/fault_resolver_test.cc inject/garbage_test.cc inject/message_filters_test.cc
    invariants/ciphertext_invariant_test.cc invariants/failed_write_law_test.cc invariants/cluster_clock_invariant_test.cc invariants/operation_bound_test.cc
    invariants/membership_law_test.cc invariants/oracles_test.cc invariants/raft_laws_test.cc invariants/read_law_test.cc
    invariants/region_laws_test.cc invariants/unknown_law_test.cc
    run/capsule_replay_test.cc run/cost_meter_test.cc run/signature_test.cc
    invariants/log_durability_test.cc scenario/run_plan_test.cc
  LIBRARIES orrery_sim_interpose orrery_sim_rocks_hooks orrery_faults)

orrery_test(orrery_disk_crashes_test
  SOURCES inject/disk_crashes_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_faults)

add_subdirectory(decisions)
add_subdirectory(negative)
add_subdirectory(readback)
add_subdirectory(state)
add_subdirectory(campaign)
add_subdirectory(view)
add_subdirectory(serve)

# The simulator. The hooks are linked directly, so that their symbols win over the libraries'.
orrery_program(orrery-sim
  SOURCES
    commands/mutants_command.cc commands/replay_command.cc commands/run_command.cc commands/run_frame.cc commands/sim_main.cc
    commands/failure_by_id.cc commands/serve_command.cc module/simulated_open.cc shrink/shrink_command.cc
    ${CMAKE_SOURCE_DIR}/storage/rocks/rocks_crc32c.cc
  LIBRARIES
    orrery_sim_interpose orrery_sim_rocks_hooks orrery_campaign orrery_explain orrery_shrink orrery_faults orrery_check_cli
    orrery_decisions orrery_raft_explore_command orrery_serve orrery_view
  COMMAND)
set_property(TARGET orrery-sim PROPERTY ORRERY_PREFERS_STATIC_ROCKSDB ON)
# What modules may call (module/simulation.h).
target_link_options(orrery-sim PRIVATE -Wl,--dynamic-list=${CMAKE_CURRENT_SOURCE_DIR}/module/exported.symbols)
set_property(TARGET orrery-sim APPEND PROPERTY LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/module/exported.symbols)
set_source_files_properties(commands/sim_main.cc
  PROPERTIES COMPILE_DEFINITIONS ORRERY_SCENARIO_FOLDER="${CMAKE_SOURCE_DIR}/workloads/scenarios")
orrery_use_installed_runtime(orrery-sim bin)
install(TARGETS orrery-sim RUNTIME DESTINATION bin)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/workloads/scenarios DESTINATION share/orrery)  # Where commands/sim_main.cc looks.
