# orrery_test(name SOURCES ... LIBRARIES ... [DEFINITIONS ...] [TIMEOUT seconds] [ALONE]): doctest cases, as one test of ctest, one
# target to build and one script to run. The tests of a top-level folder share a program, FOLDER_tests; FOLDER_sim_tests if they
# link RocksDB's hooks, FOLDER_world_tests if they link the interposer too. ALONE: it is a program of its own.
#
# Labels tell ci/test how to run a test. `computes`: it keeps a core busy. `outside`: it needs more than ci/packages-test.txt.

# Every program of the kind `test` links it. One that has a main() of its own does not get this one.
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/doctest.cc CONTENT "#define DOCTEST_CONFIG_IMPLEMENT\n#include <doctest/doctest.h>\n")
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/doctest_main.cc
  CONTENT "#include <doctest/doctest.h>\nint main(int argc, char** argv) { return doctest::Context(argc, argv).run(); }\n")
add_library(orrery_doctest STATIC ${CMAKE_BINARY_DIR}/doctest.cc ${CMAKE_BINARY_DIR}/doctest_main.cc)

# Some subfolders are layers of their own (tests/lint/lint.py), and have their own programs.
function(orrery_test_program_name libraries out)
  file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  string(REGEX REPLACE "^(tests|server/offline)/" "" folder ${folder})
  if(folder MATCHES "^(api/protocol|client/backup|raft/kv|server/redis)")
    get_filename_component(folder ${CMAKE_MATCH_1} NAME)
  endif()
  string(REGEX REPLACE "/.*" "" folder ${folder})
  if(orrery_sim_interpose IN_LIST libraries)
    set(${out} ${folder}_world_tests PARENT_SCOPE)
  elseif(orrery_sim_rocks_hooks IN_LIST libraries)
    set(${out} ${folder}_sim_tests PARENT_SCOPE)
  else()
    set(${out} ${folder}_tests PARENT_SCOPE)
  endif()
endfunction()

function(orrery_test name)
  cmake_parse_arguments(ARG "ALONE" "TIMEOUT" "SOURCES;LIBRARIES;DEFINITIONS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 900)
  endif()
  set(program ${name})
  if(NOT ARG_ALONE)
    orrery_test_program_name("${ARG_LIBRARIES}" program)
    add_custom_target(${name})
    add_dependencies(${name} ${program})
    set_property(GLOBAL APPEND PROPERTY ORRERY_TESTS ${name})
  endif()
  if(NOT TARGET ${program})
    orrery_program(${program} TEST)
  endif()
  target_link_libraries(${program} PRIVATE ${ARG_LIBRARIES})
  target_compile_definitions(${program} PRIVATE ${ARG_DEFINITIONS})
  foreach(source IN LISTS ARG_SOURCES)
    get_filename_component(source ${source} ABSOLUTE)
    target_sources(${program} PRIVATE ${source})
    file(RELATIVE_PATH source ${CMAKE_SOURCE_DIR} ${source})
    set_property(TARGET ${program} APPEND PROPERTY ORRERY_SOURCES ${source})
    set_property(TARGET ${program} APPEND PROPERTY ORRERY_SOURCES_OF_${name} ${source})
  endforeach()
  set_property(GLOBAL PROPERTY ORRERY_PROGRAM_OF_${name} ${program})

  add_test(NAME ${name} COMMAND ${CMAKE_BINARY_DIR}/${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS computes)
  if(ORRERY_TSAN)
    set_tests_properties(${name} PROPERTIES
      ENVIRONMENT "TSAN_OPTIONS=suppressions=${CMAKE_SOURCE_DIR}/cmake/tsan_suppressions.txt")
  endif()
endfunction()

# A test leaves out the sources of the others in its program. If it chose its own instead, a case in a header would never run.
function(orrery_finish_tests)
  get_property(tests GLOBAL PROPERTY ORRERY_TESTS)
  foreach(name IN LISTS tests)
    get_property(program GLOBAL PROPERTY ORRERY_PROGRAM_OF_${name})
    get_property(others TARGET ${program} PROPERTY ORRERY_SOURCES)
    get_property(own TARGET ${program} PROPERTY ORRERY_SOURCES_OF_${name})
    list(REMOVE_ITEM others ${own})
    list(TRANSFORM others PREPEND *)
    list(JOIN others , others)
    file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/${name}
      CONTENT "#!/bin/sh\nexec '$<TARGET_FILE:${program}>' '--source-file-exclude=${others}' \"$@\"\n"
      FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  endforeach()
  get_property(fuzz_targets GLOBAL PROPERTY ORRERY_FUZZ_TARGETS)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/tests/corpus/fuzz_targets.inc CONTENT "${fuzz_targets}")
endfunction()

# orrery_browser_test(name script ARGUMENT...): a Python test that imports tests/browser/browser.py, registered with ctest.
find_program(ORRERY_BROWSER_PYTHON python3 HINTS /usr/bin DOC "A Python that has selenium, as Debian's own does")
function(orrery_browser_test name script)
  add_test(NAME ${name} COMMAND ${ORRERY_BROWSER_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT 900 LABELS outside ENVIRONMENT
    PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/browser:${CMAKE_SOURCE_DIR}/ci/tools:${CMAKE_SOURCE_DIR}/tests/bad_input)
endfunction()

# orrery_fuzz_target(name SOURCE a/stem_fuzz.cc LIBRARIES ...): with ORRERY_FUZZERS a libFuzzer program called name; without,
# a test in which corpus_replayer gives it every input of a/corpus_stem once.
if(NOT ORRERY_FUZZERS)
  orrery_program(corpus_replayer SOURCES ${CMAKE_SOURCE_DIR}/tests/corpus/replay_main.cc TEST)
  target_include_directories(corpus_replayer SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/gen)
endif()
function(orrery_fuzz_target name)
  cmake_parse_arguments(ARG "" "SOURCE" "LIBRARIES" ${ARGN})
  get_filename_component(source ${ARG_SOURCE} ABSOLUTE)
  string(REGEX REPLACE "([^/]+)_fuzz\\.cc$" "corpus_\\1" corpus ${source})
  file(WRITE ${CMAKE_BINARY_DIR}/fuzz_corpora/${name} ${corpus})
  if(ORRERY_FUZZERS)
    add_executable(${name} ${source})
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    target_link_libraries(${name} PRIVATE ${ARG_LIBRARIES})
    return()
  endif()
  target_sources(corpus_replayer PRIVATE ${source})
  set_source_files_properties(${source} TARGET_DIRECTORY corpus_replayer
    PROPERTIES COMPILE_DEFINITIONS LLVMFuzzerTestOneInput=${name})
  target_link_libraries(corpus_replayer PRIVATE ${ARG_LIBRARIES})
  set_property(GLOBAL APPEND_STRING PROPERTY ORRERY_FUZZ_TARGETS "ORRERY_FUZZ_TARGET(${name})\n")
  add_test(NAME ${name} COMMAND corpus_replayer ${name} ${corpus})
  set_tests_properties(${name} PROPERTIES TIMEOUT 300 LABELS computes)
endfunction()
