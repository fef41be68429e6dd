# Unity batches: several sources in one compilation, so that headers are parsed and templates instantiated once.
# CMake's own UNITY_BUILD knows nothing of file-local names; unity.py keeps sources apart whose names would meet.

option(ORRERY_UNITY "Compile sources in batches: a quicker cold build, a slower one-line change" ON)

function(orrery_unity target)
  set_property(GLOBAL APPEND PROPERTY ORRERY_UNITY_TARGETS ${target})
endfunction()

# Takes the target's sources out of it, and returns them as they are included.
function(orrery_take_sources target out)
  get_target_property(sources ${target} SOURCES)
  get_target_property(folder ${target} SOURCE_DIR)
  set(taken "")
  set(kept "")
  foreach(source IN LISTS sources)
    get_filename_component(path ${source} ABSOLUTE BASE_DIR ${folder})
    get_source_file_property(generated ${path} TARGET_DIRECTORY ${target} GENERATED)
    get_source_file_property(definitions ${path} TARGET_DIRECTORY ${target} COMPILE_DEFINITIONS)
    get_source_file_property(options ${path} TARGET_DIRECTORY ${target} COMPILE_OPTIONS)
    if(path MATCHES "\\.pb\\.cc$")
      file(RELATIVE_PATH name ${CMAKE_BINARY_DIR}/gen ${path})
      string(REGEX REPLACE "cc$" "h" header ${path})
      list(APPEND taken ${name})
      list(APPEND kept ${header})  # Makes protoc run first.
    elseif(path MATCHES "\\.cc$" AND NOT generated AND NOT definitions AND NOT options)
      file(RELATIVE_PATH name ${CMAKE_SOURCE_DIR} ${path})
      list(APPEND taken ${name})
      set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${path})  # An edit may add a name.
    else()
      list(APPEND kept ${source})
    endif()
  endforeach()
  set_property(TARGET ${target} PROPERTY SOURCES ${kept})
  set(${out} ${taken} PARENT_SCOPE)
endfunction()

# Call once, when every target has its sources.
function(orrery_make_batches)
  if(NOT ORRERY_UNITY)
    return()
  endif()
  get_property(targets GLOBAL PROPERTY ORRERY_UNITY_TARGETS)
  set(listing "")
  foreach(target IN LISTS targets)
    orrery_take_sources(${target} sources)
    if(sources)
      string(APPEND listing "${target};${sources}\n")
    endif()
    # GCC takes an included source for a header.
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  endforeach()
  set(folder ${CMAKE_BINARY_DIR}/unity)
  set(planner ${CMAKE_SOURCE_DIR}/cmake/unity.py)
  file(WRITE ${folder}/sources.txt "${listing}")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${planner})
  execute_process(COMMAND ${Python3_EXECUTABLE} ${planner} ${CMAKE_SOURCE_DIR} ${folder} COMMAND_ERROR_IS_FATAL ANY)
  include(${folder}/batches.cmake)
endfunction()
