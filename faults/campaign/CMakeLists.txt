# Many seeds: run, judged, grouped, compared, reported.
find_package(pugixml REQUIRED)
orrery_library(orrery_campaign
  SOURCES campaign.cc campaign_command.cc classify.cc comparison.cc escape.cc follow_up.cc groups.cc html_report.cc
    junit_report.cc known_failures.cc ledger.cc ledger_file.cc matrix.cc matrix_report.cc matrix_tables.cc progress.cc
    results_folder.cc schedule.cc seed_result.cc seed_runner.cc seed_selector.cc shrink_step.cc summary.cc text_report.cc verify_fix.cc
    view_step.cc
  LIBRARIES orrery_faults orrery_process orrery_shrink pugixml::pugixml
  COMMAND)
orrery_test(orrery_campaign_test
  SOURCES classify_test.cc groups_test.cc known_failures_test.cc ledger_test.cc matrix_test.cc results_folder_test.cc
    schedule_test.cc seed_selector_test.cc summary_test.cc verify_fix_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_campaign)

# The command itself: orrery-sim is made one folder up. Under sanitizers its limits of time and memory mean nothing.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
if(NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
  add_test(NAME orrery_campaign_command_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/campaign_test.py $<TARGET_FILE:orrery-sim>
      ${CMAKE_CURRENT_BINARY_DIR}/lab)
  set_tests_properties(orrery_campaign_command_test PROPERTIES TIMEOUT 600)
endif()
