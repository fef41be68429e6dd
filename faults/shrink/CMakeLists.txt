# Failing runs made small, and what is done with them. Pure but for the processes of candidates.
orrery_library(orrery_answers SOURCES answers.cc LIBRARIES orrery_capsule)
orrery_library(orrery_shrink
  SOURCES candidate_judge.cc capsule_edit.cc capsule_shrinker.cc delta_debug.cc patience.cc
    plainer.cc process_runner.cc random_cuts.cc seed_search.cc settings.cc shrink_job.cc shrink_summary.cc
    story.cc story_focus.cc story_names.cc tried_log.cc
  LIBRARIES orrery_capsule orrery_faults orrery_key_text orrery_process orrery_timeline nlohmann_json::nlohmann_json)
orrery_test(orrery_shrink_test
  SOURCES candidate_judge_test.cc capsule_edit_test.cc capsule_shrinker_test.cc delta_debug_test.cc plainer_test.cc
    process_runner_test.cc random_cuts_test.cc seed_search_test.cc shrink_summary_test.cc story_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_shrink)

# The command itself: orrery-sim is made one folder up. Under sanitizers its limits of time mean nothing.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
if(NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
  add_test(NAME orrery_shrink_command_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/shrink_command_test.py $<TARGET_FILE:orrery-sim>
      ${CMAKE_CURRENT_BINARY_DIR}/lab)
  set_tests_properties(orrery_shrink_command_test PROPERTIES LABELS computes)
  add_test(NAME orrery_story_sources_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/story_sources_test.py $<TARGET_FILE:orrery-sim>
      ${CMAKE_CURRENT_BINARY_DIR}/sources_lab)
endif()
