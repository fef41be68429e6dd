# Many seeds: run, judged, grouped, compared, reported.
find_package(pugixml REQUIRED)
# What reads and sums every result is optimized: a merge has hundreds of megabytes of them.
orrery_library(orrery_campaign_results
  SOURCES history/ledger.cc report/matrix.cc report/matrix_tables.cc results_folder.cc seed_result.cc
  LIBRARIES orrery_faults)
orrery_library(orrery_campaign
  SOURCES campaign.cc campaign_command.cc campaign_setup.cc classify.cc conclusion.cc crash_sweeps.cc report/escape.cc
    history/failure_states.cc folders.cc follow_up.cc report/gaps.cc groups.cc history/history.cc history/history_page.cc
    history/history_step.cc report/html_page.cc report/html_report.cc json_reader.cc report/junit_report.cc history/known_failures.cc
    history/ledger_file.cc report/matrix_report.cc merge.cc progress.cc history/replay_step.cc report/report_words.cc
    history/run_record.cc schedule.cc seed_runner.cc seed_selector.cc shard.cc shrink_step.cc report/summary.cc
    report/text_report.cc report/verdict.cc verify_fix.cc view_step.cc
  LIBRARIES orrery_campaign_results orrery_faults orrery_process orrery_shrink orrery_web_style pugixml::pugixml
  COMMAND)
orrery_test(orrery_campaign_test
  SOURCES classify_test.cc history/failure_states_test.cc groups_test.cc history/known_failures_test.cc history/ledger_test.cc
    report/matrix_test.cc results_folder_test.cc schedule_test.cc seed_selector_test.cc shard_test.cc report/summary_test.cc
    crash_sweeps_test.cc report/verdict_test.cc verify_fix_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_campaign)
orrery_fuzz_target(orrery_campaign_files_fuzz SOURCE fuzz/files_fuzz.cc LIBRARIES orrery_sim_rocks_hooks orrery_campaign)

# The command itself: orrery-sim is made one folder up. Under sanitizers its limits of time and memory mean nothing.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
if(NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
  add_test(NAME orrery_campaign_command_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/campaign_test.py $<TARGET_FILE:orrery-sim>
      ${CMAKE_CURRENT_BINARY_DIR}/lab)
  set_tests_properties(orrery_campaign_command_test PROPERTIES TIMEOUT 600)
  add_test(NAME orrery_campaign_history_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/history/history_test.py $<TARGET_FILE:orrery-sim>)
  set_tests_properties(orrery_campaign_history_test PROPERTIES TIMEOUT 900)
endif()
