target_sources(orrery_storage PRIVATE storage/data_format.cc)
target_sources(orrery_client PRIVATE client/write_op.cc)
target_sources(orrery_cluster_test PRIVATE server/raw/mixed_batch_test.cc)

# A new commit recompiles one generated file of a few lines.
add_library(orrery_version STATIC server/version.cc ${CMAKE_BINARY_DIR}/gen/faults/capsule/build_id.cc)
target_include_directories(orrery_version PUBLIC ${CMAKE_SOURCE_DIR})
add_dependencies(orrery_version orrery_build_id_text)
target_link_libraries(orrery PRIVATE orrery_version)
target_link_libraries(orrery-sim PRIVATE orrery_version)

target_sources(orrery_cli PRIVATE
  cli/migrate/baseline.cc cli/migrate/command.cc cli/migrate/convert.cc cli/migrate/election.cc cli/migrate/format0.cc
  cli/migrate/format0_sessions.cc cli/migrate/migration.cc cli/migrate/store_directory.cc)
target_sources(orrery_cli_test PRIVATE cli/migrate/migrate_test.cc)

# Data and programs of earlier releases.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
foreach(release IN ITEMS 6e614ba 00001bd)
  add_executable(orrery_program_${release} tests/releases/program_${release}.cc)
  target_link_libraries(orrery_program_${release} PRIVATE orrery_client orrery_database orrery_real)
endforeach()
add_library(orrery_kill_at MODULE tests/releases/kill_at.c)
# Preloaded, so without sanitizers and coverage.
set_target_properties(orrery_kill_at PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR} COMPILE_OPTIONS "" LINK_OPTIONS "")
add_test(NAME releases
  COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/releases/releases_test.py ${CMAKE_BINARY_DIR} ${PROJECT_VERSION})
set_tests_properties(releases PROPERTIES TIMEOUT 900)
