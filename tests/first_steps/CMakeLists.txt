find_package(Python3 REQUIRED COMPONENTS Interpreter)

# What somebody does first who has just got the sources.
add_test(NAME first_steps_install
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/install_test.py ${CMAKE_COMMAND} ${CMAKE_BINARY_DIR})
add_test(NAME first_steps_help COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/help_test.py)
add_test(NAME first_steps_optimization
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/optimization_test.py ${CMAKE_BINARY_DIR} ${ORRERY_OPTIMIZED})
foreach(part IN ITEMS Targets Steps Fetching Tutorials)
  string(TOLOWER first_steps_manual_${part} name)
  add_test(NAME ${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/manual_test.py ${CMAKE_BINARY_DIR} ${part})
endforeach()
foreach(name IN ITEMS names lists campaign)
  add_test(NAME first_steps_${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${CMAKE_BINARY_DIR})
endforeach()
set_tests_properties(first_steps_manual_tutorials first_steps_names first_steps_lists first_steps_campaign PROPERTIES TIMEOUT 600)
set_tests_properties(first_steps_optimization first_steps_manual_targets first_steps_manual_steps first_steps_manual_tutorials
                     first_steps_manual_fetching first_steps_names first_steps_lists first_steps_campaign PROPERTIES
  ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/ci/tools)
# Each makes a build of its own.
set_tests_properties(first_steps_manual_steps first_steps_manual_fetching PROPERTIES LABELS "computes;outside" TIMEOUT 3600)
set_tests_properties(first_steps_install first_steps_help PROPERTIES TIMEOUT 120)
