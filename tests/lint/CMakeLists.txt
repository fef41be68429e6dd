find_package(Python3 REQUIRED COMPONENTS Interpreter)

include(links.cmake)

add_test(NAME lint COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/lint.py --root ${CMAKE_SOURCE_DIR} --no-format)
add_test(NAME lint_self_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/lint_self_test.py)
add_test(NAME tested_invariants_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/tested_invariants_test.py)
add_test(NAME docs_test COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/docs_test.py)
foreach(name IN ITEMS common static_checks skips)
  add_test(NAME ci_${name}_test COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/ci/tools/${name}_test.py)
endforeach()
add_test(NAME unity_batches_test COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/cmake/unity_test.py)
set_tests_properties(ci_static_checks_test PROPERTIES LABELS outside)
