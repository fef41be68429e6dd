# orrery_test(name SOURCES ... LIBRARIES ... [DEFINITIONS ...] [TIMEOUT seconds] [ALONE]): doctest cases, as one test of ctest, one
# target to build and one script to run. The tests of a top-level folder share a program, FOLDER_tests; FOLDER_sim_tests if they
# link RocksDB's hooks, FOLDER_world_tests if they link the interposer too. If only some of them are in the first tier
# (tests/tiers.txt), the others get a program whose name ends in _slow_tests. ALONE: it is a program of its own.
#
# Labels tell ci/test how to run a test. `computes`: it keeps a core busy. `outside`: it needs more than ci/packages-test.txt.
# ci/test builds the programs that a test's command names, and both orrery and orrery-sim if it names the build folder. List any
# other program that a test starts in its property REQUIRED_FILES.

# Every program of the kind `test` links it. One that has a main() of its own does not get this one.
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/doctest.cc CONTENT "#define DOCTEST_CONFIG_IMPLEMENT\n#include <doctest/doctest.h>\n")
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/doctest_main.cc
  CONTENT "#include <doctest/doctest.h>\nint main(int argc, char** argv) { return doctest::Context(argc, argv).run(); }\n")
add_library(orrery_doctest STATIC ${CMAKE_BINARY_DIR}/doctest.cc ${CMAKE_BINARY_DIR}/doctest_main.cc)
target_compile_options(orrery_doctest PRIVATE ${ORRERY_doctest_OPTIONS})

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
  if(ARG_ALONE)
    orrery_program(${name} SOURCES ${ARG_SOURCES} LIBRARIES ${ARG_LIBRARIES} TEST)
    target_compile_definitions(${name} PRIVATE ${ARG_DEFINITIONS})
  else()
    orrery_test_program_name("${ARG_LIBRARIES}" group)
    add_custom_target(${name})
    set_property(GLOBAL APPEND PROPERTY ORRERY_TEST_GROUPS ${group})
    set_property(GLOBAL APPEND PROPERTY ORRERY_TESTS_OF_${group} ${name})
    set_property(GLOBAL APPEND PROPERTY ORRERY_LIBRARIES_OF_${group} ${ARG_LIBRARIES})
    set_property(GLOBAL APPEND PROPERTY ORRERY_DEFINITIONS_OF_${group} ${ARG_DEFINITIONS})
    set(paths "")
    foreach(source IN LISTS ARG_SOURCES)
      get_filename_component(path ${source} ABSOLUTE)
      list(APPEND paths ${path})
      file(RELATIVE_PATH source ${CMAKE_SOURCE_DIR} ${path})
      set_property(GLOBAL APPEND PROPERTY ORRERY_SOURCES_OF_${name} ${source})
    endforeach()
    list(JOIN paths , paths)
    list(JOIN ARG_LIBRARIES , libraries)
    set_property(GLOBAL APPEND_STRING PROPERTY ORRERY_TEST_DESCRIPTIONS "${name};${libraries};${paths}\n")
  endif()

  add_test(NAME ${name} COMMAND ${CMAKE_BINARY_DIR}/${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS computes)
  if(ORRERY_TSAN)
    set_tests_properties(${name} PROPERTIES
      ENVIRONMENT "TSAN_OPTIONS=suppressions=${CMAKE_SOURCE_DIR}/cmake/tsan_suppressions.txt")
  endif()
endfunction()

# Makes one program of the tests that follow, which belong to `group`, and the script that runs each of them.
function(orrery_test_program program group)
  # Any test of the group may rely on a fixture that another one lists.
  get_property(tests_of_group GLOBAL PROPERTY ORRERY_TESTS_OF_${group})
  set(sources "")
  foreach(name IN LISTS tests_of_group)
    get_property(own GLOBAL PROPERTY ORRERY_SOURCES_OF_${name})
    if(NOT name IN_LIST ARGN)
      list(FILTER own EXCLUDE REGEX "_test\\.cc$")
    endif()
    list(APPEND sources ${own})
  endforeach()
  list(REMOVE_DUPLICATES sources)
  get_property(libraries GLOBAL PROPERTY ORRERY_LIBRARIES_OF_${group})
  get_property(definitions GLOBAL PROPERTY ORRERY_DEFINITIONS_OF_${group})
  orrery_program(${program} SOURCES ${sources} LIBRARIES ${libraries} TEST)
  target_compile_definitions(${program} PRIVATE ${definitions})

  # A test leaves out the sources of the others. If it chose its own instead, a case in a header would never run.
  foreach(name IN LISTS ARGN)
    add_dependencies(${name} ${program})
    get_property(own GLOBAL PROPERTY ORRERY_SOURCES_OF_${name})
    set(others ${sources})
    list(REMOVE_ITEM others ${own})
    list(TRANSFORM others PREPEND *)
    list(JOIN others , others)
    file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/${name}
      CONTENT "#!/bin/sh\nexec '$<TARGET_FILE:${program}>' '--source-file-exclude=${others}' \"$@\"\n"
      FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  endforeach()
endfunction()

function(orrery_finish_tests)
  # The tests of the first tier have programs apart, so that .ci/run compiles no test for both of its builds.
  set(record ${CMAKE_SOURCE_DIR}/tests/tiers.txt)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${record})
  file(STRINGS ${record} first_tier REGEX "^[^ #]+ +1 ")
  list(TRANSFORM first_tier REPLACE " .*" "")
  get_property(groups GLOBAL PROPERTY ORRERY_TEST_GROUPS)
  list(REMOVE_DUPLICATES groups)
  foreach(group IN LISTS groups)
    get_property(later GLOBAL PROPERTY ORRERY_TESTS_OF_${group})
    set(first ${later})
    list(REMOVE_ITEM later "" ${first_tier})
    list(REMOVE_ITEM first "" ${later})
    if(first AND later)
      string(REGEX REPLACE "tests$" "slow_tests" slow ${group})
      orrery_test_program(${group} ${group} ${first})
      orrery_test_program(${slow} ${group} ${later})
    else()
      orrery_test_program(${group} ${group} ${first} ${later})
    endif()
  endforeach()
  get_property(fuzz_targets GLOBAL PROPERTY ORRERY_FUZZ_TARGETS)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/tests/corpus/fuzz_targets.inc CONTENT "${fuzz_targets}")
endfunction()

set(ORRERY_BROWSER_PYTHON "" CACHE STRING "A Python that has selenium, grpcio and protobuf; if empty, the tests install them")

# Sets `out` to the command that runs a Python script with the libraries of an entry of ci/tools/pinned.toml.
function(orrery_pinned_python entry out)
  if(ORRERY_BROWSER_PYTHON)
    set(${out} ${ORRERY_BROWSER_PYTHON} PARENT_SCOPE)
  else()
    set(${out} ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/ci/tools/run.py pinned ${entry} PARENT_SCOPE)
  endif()
endfunction()

# orrery_browser_test(name script ARGUMENT...): a Python test that imports tests/browser/browser.py, registered with ctest.
function(orrery_browser_test name script)
  orrery_pinned_python(selenium python)
  add_test(NAME ${name} COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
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
