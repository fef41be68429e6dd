# `orrery-sim serve`: real clients on a simulated cluster. The command itself is in ../commands.
orrery_library(orrery_serve_recording
  SOURCES recording_file.cc
  LIBRARIES orrery_capsule)
orrery_library(orrery_serve
  SOURCES gateway.cc live_program.cc loopback.cc resp_transcript.cc serve_plan.cc served_run.cc traffic_trace.cc
    user_command.cc
  LIBRARIES orrery_serve_recording orrery_faults)
orrery_test(orrery_serve_test
  SOURCES serve_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_serve)

orrery_fuzz_target(orrery_recording_fuzz SOURCE fuzz/recording_fuzz.cc LIBRARIES orrery_sim_rocks_hooks orrery_serve_recording)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME orrery_serve_command_test
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/serve_command_test.py $<TARGET_FILE:orrery> $<TARGET_FILE:orrery-sim>)
set_tests_properties(orrery_serve_command_test PROPERTIES TIMEOUT 900)
