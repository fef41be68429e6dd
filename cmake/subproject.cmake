# What a project gets that adds Orrery with FetchContent or add_subdirectory: the targets Orrery::orrery and Orrery::client.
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
foreach(library IN ITEMS Orrery::orrery Orrery::client)
  set_property(TARGET ${library} PROPERTY IMPORTED_GLOBAL ON)
  target_include_directories(${library} INTERFACE ${build}/embedded/include)
  add_dependencies(${library} orrery_libraries)
  get_property(file TARGET ${library} PROPERTY IMPORTED_LOCATION_RELEASE)
  list(APPEND files ${file})
endforeach()

# One target for both, because two builds must not run in one folder at once.
add_custom_target(orrery_libraries COMMAND ${CMAKE_COMMAND} --build ${build} --target orrery_package orrery_client_package
  BYPRODUCTS ${files} COMMENT "Building Orrery's libraries" USES_TERMINAL VERBATIM)
