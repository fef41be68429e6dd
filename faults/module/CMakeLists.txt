# Users' workloads, in shared libraries that `orrery-sim --load` loads.
orrery_library(orrery_module
  SOURCES module.cc module_output.cc module_workload.cc
  LIBRARIES orrery_blocking_client orrery_posix orrery_sim orrery_violation_mark orrery_workloads ${CMAKE_DL_LIBS})

# Orrery::simulation has no library: the program that loads a module supplies the symbols. embedded/package.cmake installs the header.
include(GNUInstallDirs)
add_library(orrery_simulation_package INTERFACE)
set_target_properties(orrery_simulation_package PROPERTIES EXPORT_NAME simulation)
target_compile_features(orrery_simulation_package INTERFACE cxx_std_20)
install(TARGETS orrery_simulation_package EXPORT Orrery INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})

find_package(Python3 REQUIRED COMPONENTS Interpreter)
if(NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
  add_test(NAME orrery_module_test
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/module_test.py ${CMAKE_COMMAND} ${CMAKE_BINARY_DIR} ${CMAKE_CXX_COMPILER})
  set_tests_properties(orrery_module_test PROPERTIES TIMEOUT 600 REQUIRED_FILES "${CMAKE_BINARY_DIR}/orrery;${CMAKE_BINARY_DIR}/orrery-sim")
endif()
