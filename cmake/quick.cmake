# The preset `quick` compiles the sources of many libraries together, because most of the time of an unoptimized build goes
# into instantiating the same templates again in every batch.
#
# Libraries that are linked by the same installed programs and shared libraries give their sources to one pool. So no
# program waits for code that it does not link, and no shared library gains code of the other. The libraries stay as targets,
# with their dependencies, and whoever links one of them gets its pool too.

set(ORRERY_PRODUCTS orrery orrery-sim orrery_package orrery_client_package)

# Sets `out` to the name of the pool for `library`, or to nothing if its sources need compiler options of their own.
function(orrery_pool_of library out)
  get_property(kind TARGET ${library} PROPERTY ORRERY_KIND)
  get_property(type TARGET ${library} PROPERTY TYPE)
  get_property(options TARGET ${library} PROPERTY COMPILE_OPTIONS)
  set(${out} "" PARENT_SCOPE)
  if(NOT type STREQUAL STATIC_LIBRARY OR -fno-access-control IN_LIST options)
    return()
  endif()
  set(pool orrery_pool)
  foreach(product IN LISTS ORRERY_PRODUCTS)
    if(library IN_LIST linked_by_${product})
      string(REGEX REPLACE "^orrery[-_]" "" word ${product})
      string(APPEND pool _${word})
    endif()
  endforeach()
  if(NOT kind)
    string(APPEND pool _protos)
  endif()
  set(${out} ${pool} PARENT_SCOPE)
endfunction()

function(orrery_join_pool library pool)
  if(NOT TARGET ${pool})
    add_library(${pool} STATIC EXCLUDE_FROM_ALL)
    orrery_compile_as(${pool} optimized)
  endif()
  get_property(generators TARGET ${library} PROPERTY MANUALLY_ADDED_DEPENDENCIES)
  add_dependencies(${pool} orrery_generated ${generators})
  orrery_take_sources(${library} sources)
  set_property(TARGET ${pool} APPEND PROPERTY ORRERY_POOLED_SOURCES ${sources})
  target_include_directories(${pool} PRIVATE $<TARGET_PROPERTY:${library},INCLUDE_DIRECTORIES>)
  target_compile_definitions(${pool} PRIVATE $<TARGET_PROPERTY:${library},COMPILE_DEFINITIONS>)
  target_link_libraries(${pool} INTERFACE $<LINK_ONLY:${library}>)
  set_property(TARGET ${library} APPEND PROPERTY INTERFACE_LINK_LIBRARIES $<LINK_ONLY:${pool}>)
  get_property(options TARGET ${library} PROPERTY INTERFACE_LINK_OPTIONS)
  set_property(GLOBAL APPEND PROPERTY ORRERY_POOLED_LINK_OPTIONS ${options})
  set_property(TARGET ${library} PROPERTY ORRERY_POOL ${pool})
  # CMake accepts an empty library only if it has a file of some kind and a language.
  target_sources(${library} PRIVATE ${CMAKE_CURRENT_FUNCTION_LIST_FILE})
  set_target_properties(${library} PROPERTIES LINKER_LANGUAGE CXX)
endfunction()

# Call once, when every target has its sources and libraries, and before the batches are made.
function(orrery_make_pools)
  foreach(product IN LISTS ORRERY_PRODUCTS)
    orrery_linked_libraries(${product} linked_by_${product})
  endforeach()
  get_property(targets GLOBAL PROPERTY ORRERY_UNITY_TARGETS)
  foreach(library IN LISTS targets)
    orrery_pool_of(${library} pool)
    if(pool)
      orrery_join_pool(${library} ${pool})
    endif()
  endforeach()
  # A program gets a whole batch with any of its sources, so it needs the linker options of all of them.
  get_property(options GLOBAL PROPERTY ORRERY_POOLED_LINK_OPTIONS)
  get_property(programs GLOBAL PROPERTY ORRERY_PROGRAMS)
  foreach(program IN LISTS programs)
    target_link_options(${program} PRIVATE ${options})
  endforeach()
  # A shared library holds every object of the library that it is made of.
  foreach(product IN LISTS ORRERY_PRODUCTS)
    get_property(library TARGET ${product} PROPERTY ORRERY_MADE_OF)
    if(library)
      get_property(pool TARGET ${library} PROPERTY ORRERY_POOL)
      set_property(TARGET ${product} PROPERTY SOURCES $<TARGET_OBJECTS:${pool}>)
    endif()
  endforeach()
endfunction()
