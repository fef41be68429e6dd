# Scenarios: pure.
orrery_library(orrery_scenario
  SOURCES fault_kind.cc scenario.cc table_reader.cc
  LIBRARIES orrery_workloads)
orrery_test(orrery_scenario_test
  SOURCES scenario_test.cc
  LIBRARIES orrery_scenario)

orrery_fuzz_target(orrery_scenario_fuzz SOURCE fuzz/scenario_fuzz.cc LIBRARIES orrery_scenario)

add_subdirectory(process)
add_subdirectory(capsule)
add_subdirectory(shrink)

# A cluster in the simulated world, what breaks it, and what judges it.
orrery_library(orrery_faults
  SOURCES anchor_watch.cc availability_law.cc catch_up_law.cc child_process.cc client_host.cc cluster_sight.cc determinism.cc durability_oracle.cc
    failed_write_law.cc fault_executor.cc fault_executor_network.cc fault_executor_node.cc fault_replay.cc fault_resolver.cc garbage.cc
    liveness_watch.cc membership_law.cc nemesis.cc operation_feed.cc oracles.cc outcome_watch.cc raft_laws.cc read_law.cc recording.cc region_laws.cc region_operator.cc
    replay_verdict.cc run_plan.cc signature.cc sim_cluster.cc simulation.cc simulation_report.cc steady_writer.cc stranger.cc table_rot.cc
    unknown_law.cc tikv/api_v2.cc tikv/grpc_line.cc tikv/tikv_methods.cc tikv/tikv_network.cc
  LIBRARIES orrery_grpc_test_client orrery_capsule orrery_process orrery_server orrery_sim nlohmann_json::nlohmann_json)
orrery_test(orrery_faults_test
  SOURCES capsule_replay_test.cc failed_write_law_test.cc fault_resolver_test.cc garbage_test.cc liveness_laws_test.cc liveness_watch_test.cc
    membership_law_test.cc oracles_test.cc raft_laws_test.cc read_law_test.cc region_laws_test.cc signature_test.cc sim_cluster_test.cc unknown_law_test.cc
  LIBRARIES orrery_sim_interpose orrery_sim_rocks_hooks orrery_faults)

add_subdirectory(campaign)

# The simulator. The hooks are linked directly, so that their symbols win over the libraries'.
add_executable(orrery-sim mutants_command/mutants_command.cc replay_command.cc run_command.cc run_frame.cc sim_main.cc)
orrery_unity(orrery-sim)
orrery_precompiled(orrery-sim orrery_precompiled)
target_compile_definitions(orrery-sim PRIVATE ORRERY_SCENARIO_FOLDER="${CMAKE_SOURCE_DIR}/workloads/scenarios")
target_link_libraries(orrery-sim PRIVATE orrery_sim_interpose orrery_sim_rocks_hooks orrery_campaign orrery_shrink orrery_faults
  orrery_check_cli orrery_raft_explore_command)
install(TARGETS orrery-sim RUNTIME DESTINATION bin)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/workloads/scenarios DESTINATION share/orrery)  # Where sim_main.cc looks.
