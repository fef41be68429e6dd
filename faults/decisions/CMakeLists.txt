# The checks are not optimized, which keeps the simulator's build short. The decisions that they call are.
orrery_library(orrery_decisions
  SOURCES
    access.cc admission.cc decisions_command.cc departure.cc lock_resolution.cc log_retention.cc merge.cc pd_members.cc planner.cc
    raft_members.cc recovery.cc region_state.cc safe_point.cc slow_store.cc space_level.cc store_lifecycle.cc transactions.cc trial.cc
  LIBRARIES orrery_client_testing orrery_raft_model orrery_recovery orrery_server orrery_txn_testing nlohmann_json::nlohmann_json
  COMMAND)
orrery_test(orrery_decisions_test SOURCES decisions_test.cc LIBRARIES orrery_decisions ALONE)
