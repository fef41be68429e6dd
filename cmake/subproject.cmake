# What a project gets that adds Orrery with FetchContent or add_subdirectory: the targets that find_package(Orrery) defines.
#
# The libraries come from Orrery's own release build, in build/release below its sources. So they are those of the package, and
# neither project sees the other's flags, targets or tests.

if(CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "Orrery cannot be cross-compiled as part of another project. Install it, and call find_package(Orrery).")
endif()

execute_process(COMMAND ${CMAKE_COMMAND} --preset release --log-level=WARNING WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
  OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)
set(build ${PROJECT_SOURCE_DIR}/build/release)
include(${build}/libraries.cmake)

set(files "")
get_property(libraries DIRECTORY PROPERTY IMPORTED_TARGETS)
foreach(library IN LISTS libraries)
  set_property(TARGET ${library} PROPERTY IMPORTED_GLOBAL ON)
  target_include_directories(${library} INTERFACE ${build}/embedded/include)
  get_property(file TARGET ${library} PROPERTY IMPORTED_LOCATION_RELEASE)
  if(file)  # Orrery::simulation is only a header.
    add_dependencies(${library} orrery_libraries)
    list(APPEND files ${file})
  endif()
endforeach()

# One target for both, because two builds must not run in one folder at once.
add_custom_target(orrery_libraries COMMAND ${CMAKE_COMMAND} --build ${build} --target orrery_package orrery_client_package
  BYPRODUCTS ${files} COMMENT "Building Orrery's libraries" USES_TERMINAL VERBATIM)
