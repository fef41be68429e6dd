# What people install: one shared library that shows database.h and nothing else, its headers, and find_package(Orrery).
#   cmake --install build/release --prefix DIR --component package

add_library(orrery_package SHARED $<TARGET_OBJECTS:orrery_database>)
target_link_libraries(orrery_package PRIVATE orrery_database)
set(symbols ${CMAKE_CURRENT_SOURCE_DIR}/package.symbols)
target_link_options(orrery_package PRIVATE -Wl,--version-script=${symbols})
set_target_properties(orrery_package PROPERTIES
  OUTPUT_NAME orrery EXPORT_NAME orrery LINK_DEPENDS ${symbols} LINKER_LANGUAGE CXX
  VERSION ${PROJECT_VERSION} SOVERSION 0.1)  # The name that programs linked against any release load.
target_compile_features(orrery_package INTERFACE cxx_std_20)

# Installed, headers lie side by side in orrery/.
set(headers ${CMAKE_CURRENT_BINARY_DIR}/include/orrery)
foreach(header IN ITEMS embedded/database.h client/blocking/cluster_client.h runtime/base/status.h runtime/base/assert.h)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${header})
  file(READ ${PROJECT_SOURCE_DIR}/${header} text)
  string(REPLACE "#include \"runtime/base/" "#include \"orrery/" text "${text}")
  get_filename_component(name ${header} NAME)
  file(CONFIGURE OUTPUT ${headers}/${name} CONTENT "${text}" @ONLY)
endforeach()

include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(place ${CMAKE_INSTALL_LIBDIR}/cmake/Orrery)
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/OrreryConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(TARGETS orrery_package EXPORT Orrery
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT package NAMELINK_COMPONENT package
  INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(DIRECTORY ${headers} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT package)
install(EXPORT Orrery FILE OrreryConfig.cmake NAMESPACE Orrery:: DESTINATION ${place} COMPONENT package)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/OrreryConfigVersion.cmake DESTINATION ${place} COMPONENT package)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT package)

# The example, against what was installed.
add_test(NAME orrery_package_test
  COMMAND ${CMAKE_COMMAND} -DBUILD=${CMAKE_BINARY_DIR} -DEXAMPLE=${PROJECT_SOURCE_DIR}/examples/embedded
    -DCOMPILER=${CMAKE_CXX_COMPILER} -P ${PROJECT_SOURCE_DIR}/examples/embedded/check.cmake)
set_tests_properties(orrery_package_test PROPERTIES TIMEOUT 300)
