# RocksDB on the simulated disk. Simulator executables link the hooks as well, directly (see hooks.h).
orrery_library(orrery_sim_rocks
  SOURCES hook_check.cc required_options.cc rocks_version.cc sim_clock.cc sim_env.cc sim_file_system.cc sim_rocks_host.cc
  LIBRARIES orrery_sim_disk ${ORRERY_ROCKSDB_LIBRARY} ${CMAKE_DL_LIBS})

add_library(orrery_sim_rocks_hooks OBJECT hooks.cc)
target_include_directories(orrery_sim_rocks_hooks PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(orrery_sim_rocks_hooks PUBLIC orrery_sim_inside_node orrery_sim_rocks)
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/sim/rocks/symbol_names.h CONTENT "${ORRERY_ROCKSDB_SYMBOLS}")  # See private_symbols.h.
foreach(target IN ITEMS orrery_sim_rocks orrery_sim_rocks_hooks)
  target_include_directories(${target} SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/gen)
endforeach()

# The crash workload, for the tests and the measurements.
orrery_library(orrery_sim_rocks_workload
  SOURCES crash_workload.cc
  LIBRARIES orrery_sim_rocks)

orrery_test(orrery_sim_rocks_test
  SOURCES crash_test.cc rocks_host_test.cc
  LIBRARIES orrery_sim_rocks_workload orrery_sim_rocks_hooks)

orrery_program(orrery-rocks-measure SOURCES measure.cc LIBRARIES orrery_sim_rocks_workload orrery_sim_rocks_hooks)
add_test(NAME orrery_sim_rocks_two_processes
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/two_processes.sh $<TARGET_FILE:orrery-rocks-measure>)
