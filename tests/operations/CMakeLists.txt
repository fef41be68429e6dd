find_package(Python3 REQUIRED COMPONENTS Interpreter)

# Clusters of real processes that run short of space or memory, get hot, are observed, and are installed from the package.
foreach(name IN ITEMS resources hot_regions observe package)
  add_test(NAME operations_${name}
           COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${CMAKE_BINARY_DIR})
  set_tests_properties(operations_${name} PROPERTIES TIMEOUT 600 ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/ci/tools)
endforeach()
