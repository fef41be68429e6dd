orrery_library(orrery_check
  SOURCES
    isolation/balance_writes.cc
    check_command.cc
    counter_law.cc
    isolation/cycle_search.cc
    cycle_svg.cc
    isolation/dependency_graph.cc
    edn.cc
    history.cc
    history_builder.cc
    history_edn.cc
    history_json.cc
    isolation/inference.cc
    isolation/isolation.cc
    law_parts.cc
    laws.cc
    isolation/list_append.cc
    isolation/order_edges.cc
    isolation/ordered_graph.cc
    isolation/rw_register.cc
    txn_index.cc
    isolation/version_order.cc
    isolation/write_order_search.cc
    linear/linear_search.cc
    linear/linear_witness.cc
    linear/linearizability.cc
    linear/partition.cc
    processless_history.cc
    linear/queue_model.cc
    linear/register_model.cc
    linear/register_zones.cc
    report.cc
    linear/set_model.cc
    linear/state_table.cc
    value.cc
  LIBRARIES orrery_base orrery_posix nlohmann_json::nlohmann_json)

# Its arguments, for orrery-check and orrery-sim.
orrery_library(orrery_check_cli
  SOURCES check_cli.cc
  LIBRARIES orrery_check
  COMMAND)

orrery_program(orrery-check SOURCES orrery_check_main.cc LIBRARIES orrery_check_cli COMMAND)

# What the proofs of the checkers stand on: brute force, random histories, reference stores.
orrery_library(orrery_check_proof
  SOURCES
    proof/agreement.cc
    proof/brute_force.cc
    proof/random_histories.cc
    proof/reference_store.cc
    proof/script.cc
    proof/witness_check.cc
  LIBRARIES orrery_check)
orrery_program(orrery-check-agreement SOURCES proof/agreement_main.cc LIBRARIES orrery_check_proof COMMAND)

orrery_test(orrery_check_test
  SOURCES
    agreement_test.cc
    isolation/balance_writes_test.cc
    check_command_test.cc
    isolation/cycle_search_test.cc
    history_file_test.cc
    laws_test.cc
    origin_test.cc
    isolation/planted_branches_test.cc
    isolation/planted_registers_test.cc
    isolation/planted_test.cc
    published_test.cc
    isolation/reference_store_test.cc
    report_test.cc
    linear/search_limits_test.cc
    witness_words_test.cc
    isolation/write_order_search_test.cc
    linear/linear_branches_test.cc
    linear/linear_search_test.cc
    linear/linearizability_test.cc
  LIBRARIES orrery_check_proof
  ALONE)  # ci/checkers links it again with mutants.

orrery_program(orrery-check-bench SOURCES proof/check_bench.cc LIBRARIES orrery_check BENCHMARK)

foreach(kind IN ITEMS json edn)
  orrery_fuzz_target(orrery_history_${kind}_fuzz SOURCE fuzz/history_${kind}_fuzz.cc LIBRARIES orrery_check)
endforeach()
