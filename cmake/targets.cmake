# orrery_library(name SOURCES ... LIBRARIES ... [SCHEMAS ...] [PACKAGED]): a static library; includes are from the root.
# PACKAGED: its code is also part of the shared library that embedded/ installs.
# orrery_test(name SOURCES ... LIBRARIES ... [LABELS ...]): a doctest executable, registered with ctest.
# SCHEMAS are FlatBuffers files; a.fbs in folder f is included as "f/a_generated.h".

function(orrery_schemas target)
  foreach(schema IN LISTS ARGN)
    file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
    set(out_folder ${CMAKE_BINARY_DIR}/gen/${folder})
    get_filename_component(stem ${schema} NAME_WE)
    set(header ${out_folder}/${stem}_generated.h)
    add_custom_command(OUTPUT ${header}
      COMMAND ${ORRERY_FLATC} --cpp --scoped-enums -o ${out_folder} ${CMAKE_CURRENT_SOURCE_DIR}/${schema}
      DEPENDS ${schema} COMMENT "flatc ${folder}/${schema}" VERBATIM)
    target_sources(${target} PRIVATE ${header})
  endforeach()
  target_include_directories(${target} SYSTEM PUBLIC ${CMAKE_BINARY_DIR}/gen)
  target_link_libraries(${target} PUBLIC ${ORRERY_FLATBUFFERS_LIBRARY})
endfunction()

function(orrery_library name)
  cmake_parse_arguments(ARG "PACKAGED" "" "SOURCES;LIBRARIES;SCHEMAS" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  orrery_unity(${name})
  if(ARG_PACKAGED)
    target_compile_options(${name} PRIVATE ${ORRERY_PACKAGED_OPTIONS})
    orrery_precompiled(${name} orrery_precompiled_packaged)
  else()
    orrery_precompiled(${name} orrery_precompiled)
  endif()
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${ARG_LIBRARIES})
  if(ARG_SCHEMAS)
    orrery_schemas(${name} ${ARG_SCHEMAS})
  endif()
endfunction()

# orrery_embed_text(target kName file): defines `const std::string_view orrery::kName` in `target` as the text of `file`.
# Declare it `extern` in a header.
function(orrery_embed_text target name file)
  get_filename_component(input ${file} ABSOLUTE)
  set(output ${CMAKE_BINARY_DIR}/gen/text/${name}.cc)
  set(script ${CMAKE_SOURCE_DIR}/cmake/embed_text.cmake)
  add_custom_command(OUTPUT ${output}
    COMMAND ${CMAKE_COMMAND} -DNAME=${name} -DINPUT=${input} -DOUTPUT=${output} -P ${script}
    DEPENDS ${input} ${script} COMMENT "embedding ${file}" VERBATIM)
  target_sources(${target} PRIVATE ${output})
endfunction()

# orrery_browser_test(name script ARGUMENT...): a Python test that imports tests/browser/browser.py, registered with ctest.
find_program(ORRERY_BROWSER_PYTHON python3 HINTS /usr/bin DOC "A Python that has selenium, as Debian's own does")
function(orrery_browser_test name script)
  add_test(NAME ${name} COMMAND ${ORRERY_BROWSER_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 ENVIRONMENT
    PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/browser:${CMAKE_SOURCE_DIR}/ci/tools:${CMAKE_SOURCE_DIR}/tests/bad_input)
endfunction()

# An installed shared library, Orrery::`export_name`, of the PACKAGED `library`. It shows only the symbols in the file
# package.symbols beside the caller.
function(orrery_shared_library name library output_name export_name soversion)
  include(GNUInstallDirs)
  add_library(${name} SHARED $<TARGET_OBJECTS:${library}>)
  target_link_libraries(${name} PRIVATE ${library})
  set(symbols ${CMAKE_CURRENT_LIST_DIR}/package.symbols)
  target_link_options(${name} PRIVATE -Wl,--version-script=${symbols})
  set_target_properties(${name} PROPERTIES
    OUTPUT_NAME ${output_name} EXPORT_NAME ${export_name} LINK_DEPENDS ${symbols} LINKER_LANGUAGE CXX
    VERSION ${PROJECT_VERSION} SOVERSION ${soversion})
  target_compile_features(${name} INTERFACE cxx_std_20)
  install(TARGETS ${name} EXPORT Orrery
    LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT package NAMELINK_COMPONENT package
    INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
endfunction()

# One main() of doctest for all test programs.
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/doctest_main.cc
  CONTENT "#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN\n#include <doctest/doctest.h>\n")
add_library(orrery_doctest_main STATIC ${CMAKE_BINARY_DIR}/doctest_main.cc)

function(orrery_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "SOURCES;LIBRARIES;LABELS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)
  endif()
  add_executable(${name} ${ARG_SOURCES})
  orrery_unity(${name})
  orrery_precompiled(${name} orrery_precompiled)
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${ARG_LIBRARIES} orrery_doctest_main)
  # Checks without a try block of their own: up to 30 % less time to compile.
  target_compile_definitions(${name} PRIVATE DOCTEST_CONFIG_SUPER_FAST_ASSERTS)
  add_test(NAME ${name} COMMAND ${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS "${ARG_LABELS}")
  if(ORRERY_TSAN)
    set_tests_properties(${name} PROPERTIES
      ENVIRONMENT "TSAN_OPTIONS=suppressions=${CMAKE_SOURCE_DIR}/cmake/tsan_suppressions.txt")
  endif()
endfunction()

# orrery_fuzz_target(name SOURCE a/stem_fuzz.cc LIBRARIES ...): with ORRERY_FUZZERS a libFuzzer program called name; without,
# a test that gives it every input of a/corpus_stem once.
function(orrery_fuzz_target name)
  cmake_parse_arguments(ARG "" "SOURCE" "LIBRARIES" ${ARGN})
  get_filename_component(folder ${ARG_SOURCE} DIRECTORY)
  get_filename_component(stem ${ARG_SOURCE} NAME_WE)
  string(REGEX REPLACE "_fuzz$" "" stem ${stem})
  set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/corpus_${stem})
  file(WRITE ${CMAKE_BINARY_DIR}/fuzz_corpora/${name} ${corpus})
  if(ORRERY_FUZZERS)
    add_executable(${name} ${ARG_SOURCE})
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  else()
    add_executable(${name} ${ARG_SOURCE} ${CMAKE_SOURCE_DIR}/tests/corpus/replay_main.cc)
    target_link_libraries(${name} PRIVATE fmt::fmt)
    add_test(NAME ${name} COMMAND ${name} ${corpus})
    set_tests_properties(${name} PROPERTIES TIMEOUT 60)
  endif()
  target_link_libraries(${name} PRIVATE ${ARG_LIBRARIES})
endfunction()

# orrery_protos(name a.proto ... LIBRARIES ...): a static library of protobuf messages; f/a.proto is included as "f/a.pb.h".
function(orrery_protos name)
  cmake_parse_arguments(ARG "" "" "LIBRARIES" ${ARGN})
  file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  set(out ${CMAKE_BINARY_DIR}/gen)
  set(sources "")
  foreach(proto IN LISTS ARG_UNPARSED_ARGUMENTS)
    string(REGEX REPLACE "\\.proto$" "" stem ${folder}/${proto})
    add_custom_command(OUTPUT ${out}/${stem}.pb.cc ${out}/${stem}.pb.h
      COMMAND ${ORRERY_PROTOC} --proto_path=${CMAKE_SOURCE_DIR} --cpp_out=${out} ${CMAKE_SOURCE_DIR}/${stem}.proto
      DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${proto} COMMENT "protoc ${stem}.proto" VERBATIM)
    list(APPEND sources ${out}/${stem}.pb.cc)
  endforeach()
  add_library(${name} STATIC ${sources})
  orrery_unity(${name})
  target_compile_options(${name} PRIVATE -w)  # Generated: nobody reads its warnings.
  target_include_directories(${name} SYSTEM PUBLIC ${out})
  target_link_libraries(${name} PUBLIC ${ORRERY_PROTOBUF_LIBRARY} ${ARG_LIBRARIES})
endfunction()
