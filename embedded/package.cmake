# What people install: one shared library that shows database.h and nothing else, its headers, and find_package(Orrery).
#   cmake --install build/release --prefix DIR --component package

# 0.1 is the name that programs linked against any release load.
orrery_shared_library(orrery_package orrery_database orrery orrery 0.1)

# Installed, headers lie side by side in orrery/.
set(headers ${CMAKE_CURRENT_BINARY_DIR}/include/orrery)
foreach(header IN ITEMS embedded/database.h client/blocking/cluster_client.h faults/module/simulation.h runtime/base/status.h
    runtime/base/assert.h)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${header})
  file(READ ${PROJECT_SOURCE_DIR}/${header} text)
  string(REGEX REPLACE "#include \"(runtime/base|client/blocking)/" "#include \"orrery/" text "${text}")
  get_filename_component(name ${header} NAME)
  file(CONFIGURE OUTPUT ${headers}/${name} CONTENT "${text}" @ONLY)
endforeach()

include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(place ${CMAKE_INSTALL_LIBDIR}/cmake/Orrery)
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/OrreryConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(DIRECTORY ${headers} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT package)
install(EXPORT Orrery FILE OrreryConfig.cmake NAMESPACE Orrery:: DESTINATION ${place} COMPONENT package)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/OrreryConfigVersion.cmake DESTINATION ${place} COMPONENT package)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT package)

# The example, against what was installed.
add_test(NAME orrery_package_test
  COMMAND ${CMAKE_COMMAND} -DBUILD=${CMAKE_BINARY_DIR} -DEXAMPLE=${PROJECT_SOURCE_DIR}/examples/embedded
    -DCOMPILER=${CMAKE_CXX_COMPILER} -P ${PROJECT_SOURCE_DIR}/examples/embedded/check.cmake)
set_tests_properties(orrery_package_test PROPERTIES TIMEOUT 300 REQUIRED_FILES ${CMAKE_BINARY_DIR}/orrery)  # Builds the libraries.
