# Orrery::client: a shared library that shows cluster_client.h and nothing else. embedded/package.cmake installs the rest.

add_library(orrery_client_package SHARED $<TARGET_OBJECTS:orrery_cluster_client>)
target_link_libraries(orrery_client_package PRIVATE orrery_cluster_client)
set(symbols ${CMAKE_CURRENT_LIST_DIR}/package.symbols)
target_link_options(orrery_client_package PRIVATE -Wl,--version-script=${symbols})
set_target_properties(orrery_client_package PROPERTIES
  OUTPUT_NAME orrery_cluster EXPORT_NAME client LINK_DEPENDS ${symbols} LINKER_LANGUAGE CXX
  VERSION ${PROJECT_VERSION} SOVERSION 0.2)
target_compile_features(orrery_client_package INTERFACE cxx_std_20)
install(TARGETS orrery_client_package EXPORT Orrery
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT package NAMELINK_COMPONENT package
  INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
