# A run as a list of decoded events, and the command that explains it.
orrery_library(orrery_timeline SOURCES timeline.cc witness.cc LIBRARIES orrery_answers)
orrery_library(orrery_explain
  SOURCES backtrace.cc debugger.cc excerpt.cc explain_command.cc explanation.cc run_source.cc stall.cc
    work_graph.cc work_tracer.cc
  LIBRARIES orrery_client orrery_shrink orrery_sim orrery_timeline
  COMMAND)
orrery_embed_text(orrery_explain kFibersGdbScript ${CMAKE_SOURCE_DIR}/runtime/fiber/fibers_gdb.py)
orrery_embed_text(orrery_explain kStopGdbScript stop_gdb.py)
orrery_test(orrery_explain_test SOURCES explanation_test.cc stall_test.cc LIBRARIES orrery_sim_rocks_hooks orrery_explain)
orrery_fuzz_target(orrery_explain_work_fuzz SOURCE fuzz/work_fuzz.cc LIBRARIES orrery_sim_rocks_hooks orrery_explain)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
if(NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
  add_test(NAME orrery_explain_command_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/explain_command_test.py $<TARGET_FILE:orrery-sim>)
endif()
