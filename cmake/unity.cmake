# Unity batches: several sources in one compilation, so that headers are parsed and templates instantiated once.
# CMake's own UNITY_BUILD knows nothing of file-local names; unity.py keeps sources apart whose names would meet.

option(ORRERY_UNITY "Compile sources in batches: a quicker cold build, a slower one-line change" ON)

function(orrery_unity target)
  set_property(GLOBAL APPEND PROPERTY ORRERY_UNITY_TARGETS ${target})
endfunction()

# Takes the target's sources out of it, and returns them as they are included.
function(orrery_take_sources target out)
  get_property(sources TARGET ${target} PROPERTY SOURCES)
  list(REMOVE_DUPLICATES sources)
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
    else()
      list(APPEND kept ${source})
    endif()
  endforeach()
  set_property(TARGET ${target} PROPERTY SOURCES ${kept})
  get_property(pooled TARGET ${target} PROPERTY ORRERY_POOLED_SOURCES)  # See quick.cmake.
  set(${out} ${taken} ${pooled} PARENT_SCOPE)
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
    get_property(kind TARGET ${target} PROPERTY ORRERY_KIND)
    if(sources)
      string(APPEND listing "${target};${kind};${sources}\n")
    endif()
    # GCC takes an included source for a header.
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  endforeach()
  set(folder ${CMAKE_BINARY_DIR}/unity)
  set(planner ${CMAKE_SOURCE_DIR}/cmake/unity.py)
  file(WRITE ${folder}/sources.txt "${listing}")
  set(command ${Python3_EXECUTABLE} ${planner} ${CMAKE_SOURCE_DIR} ${folder})
  execute_process(COMMAND ${command} COMMAND_ERROR_IS_FATAL ANY)
  include(${folder}/batches.cmake)
  # An edit may add a name, so its target is planned again. Ninja does that before anything else, because the build files
  # depend on the result, and runs CMake only if the number of batches has changed.
  add_custom_command(OUTPUT ${folder}/batches.cmake COMMAND ${command} --edited DEPENDS ${planner}
    DEPFILE ${folder}/batches.d  # Unlike in DEPENDS, a source in here may have been removed.
    COMMENT "planning unity batches" VERBATIM)
  add_custom_target(orrery_batches DEPENDS ${folder}/batches.cmake)
endfunction()
