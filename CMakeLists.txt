cmake_minimum_required(VERSION 4.4)
project(orrery VERSION 0.5.0 LANGUAGES C CXX)

if(NOT PROJECT_IS_TOP_LEVEL)
  include(cmake/subproject.cmake)
  return()
endif()

set(CMAKE_CXX_STANDARD 23)  # The installed headers must still compile as C++20, for programs of earlier releases.
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

include(cmake/options.cmake)
list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER sh ${CMAKE_SOURCE_DIR}/cmake/compile.sh)
list(PREPEND CMAKE_C_COMPILER_LAUNCHER sh ${CMAKE_SOURCE_DIR}/cmake/compile.sh)
include(cmake/dependencies.cmake)
include(cmake/cxx_runtime.cmake)
include(cmake/unity.cmake)
include(cmake/precompiled.cmake)
include(cmake/quick.cmake)
include(cmake/targets.cmake)
include(cmake/tests.cmake)

enable_testing()

# Ground first. A folder may use what stands above it (tests/lint checks the includes).
foreach(folder IN ITEMS
    runtime/base api runtime sim storage embedded raft/core raft/models raft/region raft/kv txn client client/backup pd
    api/protocol server/redis server/web server server/offline/recovery server/offline/migration server/offline/inspection
    workloads faults cli bench deploy tests)
  add_subdirectory(${folder})
endforeach()

orrery_finish_targets()
export(EXPORT Orrery NAMESPACE Orrery:: FILE libraries.cmake)  # For cmake/subproject.cmake.
