orrery_library(orrery_txn
  SOURCES
    mvcc/changes.cc mvcc/key_state.cc mvcc/read_view.cc mvcc/reader.cc mvcc/records.cc mvcc/long_value_cursor.cc mvcc/scan.cc mvcc/version_key.cc
    decide/commit.cc decide/garbage.cc decide/pessimistic.cc decide/prewrite.cc decide/refusal.cc decide/rollback.cc decide/status.cc
    change_index.cc deadlocks.cc end_commands.cc garbage.cc given_timestamps.cc latches.cc leaders.cc lock_command.cc lock_table.cc lock_waits.cc
    prewrite_command.cc remove_rows.cc resolve_commands.cc wait_graph.cc
  LIBRARIES orrery_kv orrery_region orrery_api)
orrery_library(orrery_txn_testing SOURCES testing/one_key.cc LIBRARIES orrery_txn orrery_storage_testing)
orrery_test(orrery_txn_test
  SOURCES commands_test.cc decide/decide_test.cc mvcc/records_test.cc mvcc/scan_test.cc store_parts_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_txn_testing orrery_sim)

orrery_test(orrery_read_caches_test
  SOURCES mvcc/read_caches_test.cc ../storage/testing/sim_harness.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_txn orrery_storage_testing orrery_sim_rocks)

orrery_fuzz_target(orrery_txn_records_fuzz SOURCE fuzz/records_fuzz.cc LIBRARIES orrery_txn)

# What SQL servers leave to the stores: pure, over pairs that somebody reads.
orrery_library(orrery_coprocessor
  SOURCES
    coprocessor/aggregation.cc coprocessor/analyze.cc coprocessor/chunk.cc coprocessor/columns.cc coprocessor/context.cc coprocessor/conversions.cc coprocessor/dag.cc
    coprocessor/datum.cc coprocessor/decimal.cc coprocessor/expression.cc coprocessor/filters.cc coprocessor/functions.cc coprocessor/scans.cc
    coprocessor/schema.cc coprocessor/sketches.cc coprocessor/value.cc
    coprocessor/sql_time.cc coprocessor/support.cc
    coprocessor/checksum.cc coprocessor/date_format.cc coprocessor/math_functions.cc coprocessor/string_functions.cc
  LIBRARIES orrery_api orrery_fiber orrery_sql_proto fmt::fmt)
orrery_library(orrery_coprocessor_testing
  SOURCES coprocessor/testing/recorded.cc
    coprocessor/testing/test_query.cc
  LIBRARIES orrery_coprocessor nlohmann_json::nlohmann_json)
orrery_test(orrery_coprocessor_test
  SOURCES coprocessor/chunk_test.cc coprocessor/expressions_test.cc coprocessor/generated_test.cc coprocessor/memory_test.cc
    coprocessor/recorded_test.cc
    coprocessor/exactness_test.cc coprocessor/functions_test.cc
  LIBRARIES orrery_coprocessor_testing)
orrery_fuzz_target(orrery_coprocessor_fuzz SOURCE fuzz/coprocessor_fuzz.cc LIBRARIES orrery_coprocessor)

# The coprocessor's named time zones, from the build machine's tzdata.
set(zone_table ${CMAKE_BINARY_DIR}/gen/zones/sql_zone_table.inc)
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/gen/zones)
file(GLOB zone_database /usr/share/zoneinfo/tzdata.zi)
add_custom_command(OUTPUT ${zone_table}
  COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/txn/coprocessor/zone_table.py ${zone_table}
  DEPENDS ${CMAKE_SOURCE_DIR}/txn/coprocessor/zone_table.py ${zone_database})
add_custom_target(orrery_zone_table DEPENDS ${zone_table})
add_dependencies(orrery_coprocessor orrery_zone_table)
target_include_directories(orrery_coprocessor PRIVATE ${CMAKE_BINARY_DIR}/gen/zones)
