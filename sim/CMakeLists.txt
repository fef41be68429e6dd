# disk: the simulated disk; rocks: RocksDB on it; interpose: what keeps node code off the operating system.
foreach(folder IN ITEMS disk rocks)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

# Names of all probes and buggify sites that stand in the sources. Runs on every build, writes on change.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(ORRERY_PROBE_NAMES ${CMAKE_BINARY_DIR}/gen/sim/probe_names.cc)
add_custom_target(orrery_probe_names
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/collect_probes.py ${CMAKE_SOURCE_DIR} ${ORRERY_PROBE_NAMES}
  BYPRODUCTS ${ORRERY_PROBE_NAMES} COMMENT "names of probes" VERBATIM)

# Programs with RocksDB's hooks need it even without a world.
orrery_library(orrery_sim_inside_node SOURCES inside_node.cc LIBRARIES orrery_base)

orrery_library(orrery_sim
  SOURCES crash/call_stack.cc crash/crash_report.cc crash/inside_module.cc crash/watchdog.cc
    choices.cc direction.cc event_log.cc event_queue.cc exit_codes.cc faults.cc fingerprint.cc
    net/link.cc net/name_table.cc machine_keys.cc node_boot.cc node_clock.cc net/sim_network.cc sim_node.cc sim_offload.cc sim_probes.cc
    sim_sizes.cc net/sim_stream.cc net/stream_connection.cc trace.cc world.cc world_core.cc net/world_network.cc ${ORRERY_PROBE_NAMES}
  LIBRARIES orrery_runtime orrery_encryption orrery_fiber orrery_sim_disk orrery_sim_inside_node orrery_sim_rocks fmt::fmt ${ORRERY_BACKTRACE_LIBRARY}
    ${CMAKE_DL_LIBS})
add_dependencies(orrery_sim orrery_probe_names)
target_include_directories(orrery_sim SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/gen)  # For <backtrace.h>.

orrery_library(orrery_sim_echo
  SOURCES echo/echo_cluster.cc
  LIBRARIES orrery_sim)

orrery_test(orrery_sim_test
  SOURCES crash/call_stack_test.cc net/network_test.cc parts_test.cc echo/rpc_echo_test.cc stay_put_test.cc net/stream_test.cc world_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_sim orrery_sim_echo orrery_rpc)

# runtime/encryption on the simulated disk.
orrery_test(orrery_encryption_test SOURCES encryption_test.cc LIBRARIES orrery_encryption orrery_sim_disk)

# Links directly into executables, so that its definitions win: see interpose/interpose.h.
add_library(orrery_sim_interpose OBJECT interpose/engine_time.cc interpose/os_interposer.cc interpose/placement_allocator.cc
  interpose/throw_interposer.cc)
target_include_directories(orrery_sim_interpose PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(orrery_sim_interpose PUBLIC orrery_sim ${CMAKE_DL_LIBS})

orrery_program(sim-echo SOURCES echo/echo_main.cc LIBRARIES orrery_sim_interpose orrery_sim_rocks_hooks orrery_sim orrery_sim_echo)

set(ORRERY_DETERMINISM_FLAGS)
if(ORRERY_ASAN OR ORRERY_TSAN)
  set(ORRERY_DETERMINISM_FLAGS --sanitized)  # Allocator and interposer are the sanitizer's there.
endif()
add_test(NAME orrery_sim_determinism_test
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/determinism_test.py $<TARGET_FILE:sim-echo>
    ${CMAKE_BINARY_DIR}/determinism ${ORRERY_DETERMINISM_FLAGS})
set_tests_properties(orrery_sim_determinism_test PROPERTIES TIMEOUT 300)

# As orrery-sim is linked: interposers and RocksDB's hooks in one program.
orrery_test(orrery_sim_engine_test
  SOURCES engine_test.cc
  LIBRARIES orrery_sim_interpose orrery_sim_rocks_hooks orrery_sim orrery_sim_rocks)
