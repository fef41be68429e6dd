orrery_library(orrery_raft_core
  SOURCES
    canonical.cc codec.cc conf_change.cc conf_state.cc disagreement.cc election.cc invariants.cc options.cc oracles.cc
    progress.cc quorum_laws.cc raft.cc raft_log.cc read_index.cc ready.cc replication.cc snapshot.cc transfer.cc
    types.cc
  LIBRARIES orrery_base)
# An honest little shell around the core: tests and the explorer drive it.
orrery_library(orrery_raft_model
  SOURCES model/memory_log.cc model/model_node.cc
  LIBRARIES orrery_raft_core)
orrery_test(orrery_raft_core_test
  SOURCES raft_test.cc raft_paper_test.cc field_bugs_test.cc parts_test.cc codec_test.cc bench_test.cc property_test.cc
    disagreement_test.cc invariants_test.cc
  LIBRARIES orrery_raft_model)
# Golden interaction scripts. After a change on purpose: orrery_raft_scripts --rewrite raft/core/scripts/*.txt
orrery_program(orrery_raft_scripts SOURCES scripts/script_group.cc scripts/scripts_main.cc LIBRARIES orrery_raft_model TEST)
file(GLOB raft_scripts CONFIGURE_DEPENDS scripts/*.txt)
add_test(NAME orrery_raft_scripts COMMAND orrery_raft_scripts ${raft_scripts})
orrery_library(orrery_raft_explorer
  SOURCES explorer/bounds.cc explorer/explorer.cc explorer/local_state.cc
  LIBRARIES orrery_raft_model)
orrery_library(orrery_raft_explore_command
  SOURCES explorer/explore_command.cc
  LIBRARIES orrery_raft_explorer)
orrery_program(raft_explore SOURCES explorer/raft_explore.cc LIBRARIES orrery_raft_explore_command)
orrery_test(orrery_raft_explorer_test
  SOURCES explorer/explorer_test.cc
  LIBRARIES orrery_raft_explorer)

orrery_fuzz_target(orrery_raft_codec_fuzz SOURCE fuzz/codec_fuzz.cc LIBRARIES orrery_raft_core)
