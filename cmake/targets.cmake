# orrery_library(name SOURCES ... LIBRARIES ... [SCHEMAS ...] [PACKAGED | COMMAND]): a static library; includes are from the root.
# orrery_program(name SOURCES ... LIBRARIES ... [COMMAND | TEST] [BENCHMARK]): an executable. A benchmark is built on request.
# PACKAGED, COMMAND and TEST are kinds of code (precompiled.cmake). Tests are in tests.cmake.
# SCHEMAS are FlatBuffers files; a.fbs in folder f is included as "f/a_generated.h".

# The target orrery_generated makes all generated headers, without waiting for any library.
add_custom_target(orrery_generated)
function(orrery_generate_early name)
  add_custom_target(generate_${name} DEPENDS ${ARGN})
  add_dependencies(orrery_generated generate_${name})
endfunction()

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
    orrery_generate_early(${stem} ${header})
  endforeach()
  target_include_directories(${target} SYSTEM PUBLIC ${CMAKE_BINARY_DIR}/gen)
  target_link_libraries(${target} PUBLIC ${ORRERY_FLATBUFFERS_LIBRARY})
endfunction()

# Sets `kind` from the caller's parsed arguments.
macro(orrery_choose_kind)
  set(kind optimized)
  foreach(choice IN ITEMS PACKAGED COMMAND TEST)
    if(ARG_${choice})
      string(TOLOWER ${choice} kind)
    endif()
  endforeach()
endmacro()

function(orrery_library name)
  cmake_parse_arguments(ARG "PACKAGED;COMMAND" "" "SOURCES;LIBRARIES;SCHEMAS" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  orrery_choose_kind()
  orrery_compile_as(${name} ${kind})
  target_link_libraries(${name} PUBLIC ${ARG_LIBRARIES})
  if(ARG_SCHEMAS)
    orrery_schemas(${name} ${ARG_SCHEMAS})
  endif()
endfunction()

function(orrery_program name)
  cmake_parse_arguments(ARG "COMMAND;TEST;BENCHMARK" "" "SOURCES;LIBRARIES" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  orrery_choose_kind()
  orrery_compile_as(${name} ${kind})
  target_link_libraries(${name} PRIVATE ${ARG_LIBRARIES})
  if(ARG_TEST)
    target_link_libraries(${name} PRIVATE orrery_doctest)
  endif()
  set_property(GLOBAL APPEND PROPERTY ORRERY_PROGRAMS ${name})
  if(ARG_BENCHMARK)
    set_property(TARGET ${name} PROPERTY EXCLUDE_FROM_ALL ON)
    set_property(GLOBAL APPEND PROPERTY ORRERY_BENCHMARKS ${name})
  endif()
endfunction()

# Everything that `target` links, directly or not.
function(orrery_linked_libraries target out)
  get_property(pending TARGET ${target} PROPERTY LINK_LIBRARIES)
  set(found "")
  while(pending)
    list(POP_FRONT pending library)
    string(REGEX REPLACE "^\\$<LINK_ONLY:(.*)>$" "\\1" library "${library}")
    if(NOT library IN_LIST found)
      list(APPEND found ${library})
      if(TARGET ${library})
        get_property(next TARGET ${library} PROPERTY INTERFACE_LINK_LIBRARIES)
        list(APPEND pending ${next})
      endif()
    endif()
  endwhile()
  set(${out} ${found} PARENT_SCOPE)
endfunction()

# Names the optimized libraries of a program ahead of its own objects. Else the program would run the unoptimized copy of
# every template that a command or a test instantiates too.
function(orrery_link_optimized_first program)
  orrery_linked_libraries(${program} libraries)
  get_property(optimized GLOBAL PROPERTY ORRERY_optimized_TARGETS)
  get_property(packaged GLOBAL PROPERTY ORRERY_packaged_TARGETS)
  foreach(library IN LISTS libraries)
    if(library IN_LIST optimized OR library IN_LIST packaged)
      target_link_options(${program} PRIVATE $<TARGET_FILE:${library}>)
    endif()
  endforeach()
endfunction()

# Writes targets.txt, from which `ci/test --changed` learns what a change can affect. Each line has the name of a target, the
# targets that it links directly, and its sources. Semicolons separate the three, and commas the items of a list.
function(orrery_describe_targets)
  set(folders ${CMAKE_SOURCE_DIR})
  set(text "")
  while(folders)
    list(POP_FRONT folders folder)
    get_property(below DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
    list(APPEND folders ${below})
    get_property(targets DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
    foreach(target IN LISTS targets)
      get_property(libraries TARGET ${target} PROPERTY LINK_LIBRARIES)
      get_property(sources TARGET ${target} PROPERTY SOURCES)
      list(TRANSFORM sources PREPEND ${folder}/ REGEX "^[^/$]")
      string(REGEX MATCHALL "orrery_[a-z_0-9]+" libraries "${libraries}")
      list(JOIN libraries , libraries)
      list(JOIN sources , sources)
      string(APPEND text "${target};${libraries};${sources}\n")
    endforeach()
  endwhile()
  get_property(parts GLOBAL PROPERTY ORRERY_TEST_DESCRIPTIONS)
  file(WRITE ${CMAKE_BINARY_DIR}/targets.txt "${text}${parts}")
endfunction()

# Call once, when every target has its sources and libraries.
function(orrery_finish_targets)
  orrery_finish_tests()
  get_property(benchmarks GLOBAL PROPERTY ORRERY_BENCHMARKS)
  add_custom_target(benchmarks DEPENDS ${benchmarks})
  get_property(programs GLOBAL PROPERTY ORRERY_PROGRAMS)
  if(ORRERY_MOLD AND NOT ORRERY_QUICK)
    foreach(program IN LISTS programs)
      orrery_link_optimized_first(${program})
    endforeach()
  endif()
  orrery_describe_targets()
  if(ORRERY_QUICK AND ORRERY_UNITY)
    orrery_make_pools()
  endif()
  orrery_make_batches()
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

# An installed shared library, Orrery::`export_name`, of the PACKAGED `library`. It shows only the symbols in the file
# package.symbols beside the caller.
function(orrery_shared_library name library output_name export_name soversion)
  add_library(${name} SHARED $<TARGET_OBJECTS:${library}>)
  target_link_libraries(${name} PRIVATE ${library})
  set(symbols ${CMAKE_CURRENT_LIST_DIR}/package.symbols)
  target_link_options(${name} PRIVATE -Wl,--version-script=${symbols})
  set_target_properties(${name} PROPERTIES
    OUTPUT_NAME ${output_name} EXPORT_NAME ${export_name} LINK_DEPENDS ${symbols} LINKER_LANGUAGE CXX
    VERSION ${PROJECT_VERSION} SOVERSION ${soversion} ORRERY_MADE_OF ${library})
  target_compile_features(${name} INTERFACE cxx_std_20)
  orrery_use_installed_runtime(${name} ${CMAKE_INSTALL_LIBDIR})
  install(TARGETS ${name} EXPORT Orrery
    LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT package NAMELINK_COMPONENT package
    INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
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
  orrery_generate_early(${name} ${sources})
  add_library(${name} STATIC ${sources})
  orrery_unity(${name})
  target_compile_options(${name} PRIVATE -w)  # Generated: nobody reads its warnings, or its coverage.
  set_property(TARGET ${name} PROPERTY ORRERY_NO_COVERAGE ON)
  set_property(GLOBAL APPEND PROPERTY ORRERY_optimized_TARGETS ${name})
  target_include_directories(${name} SYSTEM PUBLIC ${out})
  target_link_libraries(${name} PUBLIC ${ORRERY_PROTOBUF_LIBRARY} ${ARG_LIBRARIES})
endfunction()
