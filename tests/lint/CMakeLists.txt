find_package(Python3 REQUIRED COMPONENTS Interpreter)

include(links.cmake)

add_test(NAME lint COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/lint.py --root ${CMAKE_SOURCE_DIR} --no-format)
add_test(NAME lint_self_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/lint_self_test.py)
add_test(NAME tested_invariants_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/tested_invariants_test.py)
add_test(NAME docs_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/docs_test.py)
# The tests of the scripts in ci/ and bench/. A new one is found by its name.
set(script_tests "")
foreach(folder IN ITEMS ${CMAKE_SOURCE_DIR}/ci/tools ${CMAKE_SOURCE_DIR}/bench/scripts)
  file(GLOB_RECURSE found CONFIGURE_DEPENDS RELATIVE ${folder} ${folder}/*_test.py)
  list(APPEND script_tests ${found})
endforeach()
list(REMOVE_ITEM script_tests demo/demo_test.py mutation/mutant_sites_test.py)  # See ci/tools/suite/catalog.py.
foreach(file IN LISTS script_tests)
  get_filename_component(name ${file} NAME_WE)
  string(REPLACE bisect_capsule bisect name ${name})
  string(REGEX REPLACE "\\.py$" "" module ${file})
  string(REPLACE / . module ${module})
  add_test(NAME ci_${name} COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/ci/tools/run.py ${module})
endforeach()
add_test(NAME unity_batches_test COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/cmake/unity_test.py)
set_tests_properties(ci_static_checks_test PROPERTIES LABELS outside)
