target_sources(orrery_database_test PRIVATE embedded/database_property_test.cc)

# Wraps pthread functions, which the sanitizers need for themselves.
if(NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
  orrery_test(orrery_wal_sync_race_test
    SOURCES storage/wal_sync_race_test.cc
    LIBRARIES orrery_storage orrery_real ${CMAKE_DL_LIBS})
endif()

# The coprocessor's named time zones, from the build machine's tzdata.
set(zone_table ${CMAKE_BINARY_DIR}/generated/zones/sql_zone_table.inc)
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/generated/zones)
file(GLOB zone_database /usr/share/zoneinfo/tzdata.zi)
add_custom_command(OUTPUT ${zone_table}
  COMMAND python3 ${CMAKE_SOURCE_DIR}/txn/coprocessor/zone_table.py ${zone_table}
  DEPENDS ${CMAKE_SOURCE_DIR}/txn/coprocessor/zone_table.py ${zone_database})
add_custom_target(orrery_zone_table DEPENDS ${zone_table})
add_dependencies(orrery_coprocessor orrery_zone_table)
target_include_directories(orrery_coprocessor PRIVATE ${CMAKE_BINARY_DIR}/generated/zones)
target_sources(orrery_coprocessor PRIVATE txn/coprocessor/sql_time.cc txn/coprocessor/support.cc)
target_sources(orrery_coprocessor_testing PRIVATE txn/coprocessor/testing/test_query.cc)
target_sources(orrery_coprocessor_test PRIVATE txn/coprocessor/exactness_test.cc)
