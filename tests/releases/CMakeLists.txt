# Data and programs of earlier releases.
foreach(release IN ITEMS 6e614ba 00001bd)
  add_executable(orrery_program_${release} program_${release}.cc)
  target_link_libraries(orrery_program_${release} PRIVATE orrery_client orrery_database orrery_real)
endforeach()
add_library(orrery_kill_at MODULE kill_at.c)
# Preloaded, so without sanitizers and coverage.
set_target_properties(orrery_kill_at PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR} COMPILE_OPTIONS "" LINK_OPTIONS "")

# The tests build program_COMMIT/ themselves, which must link the sanitizers of the shared libraries.
get_directory_property(link_options LINK_OPTIONS)
list(JOIN link_options " " link_options)
set(environment PYTHONPATH=${CMAKE_SOURCE_DIR}/ci/tools CXX=${CMAKE_CXX_COMPILER} "LDFLAGS=${link_options}"
  ORRERY_OPTIMIZED=${ORRERY_OPTIMIZED})
file(GLOB unlisted_files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.py)

# Adds a test releases_RELEASE_CLASS for each class of release_RELEASE_test.py. The classes after SERVERS start servers
# on the fixed addresses of fixtures.py, so they run one at a time. If the file has a class that is not listed here, all
# of its tests fail.
function(orrery_release_tests release)
  cmake_parse_arguments(PARSE_ARGV 1 classes "" "" "SERVERS;OTHERS")
  set(file release_${release}_test.py)
  set(programs ${CMAKE_BINARY_DIR}/liborrery_kill_at.so)
  if(TARGET orrery_program_${release})
    list(APPEND programs ${CMAKE_BINARY_DIR}/orrery_program_${release})
  endif()
  string(JOIN "," listed ${classes_SERVERS} ${classes_OTHERS})
  foreach(class IN LISTS classes_SERVERS classes_OTHERS)
    string(TOLOWER releases_${release}_${class} name)
    set(command ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${CMAKE_BINARY_DIR} ${PROJECT_VERSION} ${class} --listed ${listed})
    if(class IN_LIST classes_SERVERS)
      add_test(NAME ${name} COMMAND Python3::Interpreter ${command})
      set_tests_properties(${name} PROPERTIES RESOURCE_LOCK releases_addresses)
    else()
      add_test(NAME ${name} COMMAND Python3::Interpreter ${command} --no-addresses)
    endif()
    set_tests_properties(${name} PROPERTIES TIMEOUT 900 ENVIRONMENT "${environment}" REQUIRED_FILES "${programs}")
  endforeach()
  list(REMOVE_ITEM unlisted_files ${file})
  set(unlisted_files "${unlisted_files}" PARENT_SCOPE)
endfunction()

orrery_release_tests(6e614ba SERVERS Migration Conversion OTHERS Capsules)
orrery_release_tests(00001bd SERVERS Data Conversion OTHERS Capsules)
orrery_release_tests(8c1809c SERVERS Cluster Conversion Redis OTHERS Embedded)
orrery_release_tests(085b90f SERVERS Cluster Feed Backups Encrypted OTHERS Embedded Ledger)
orrery_release_tests(7d0e68f SERVERS Cluster Program Backups OTHERS History)
orrery_release_tests(current OTHERS Version)
if(unlisted_files)
  message(FATAL_ERROR "No test runs ${unlisted_files}. Add a call of orrery_release_tests for each file.")
endif()
