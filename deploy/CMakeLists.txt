# What operators install besides the programs, and the Debian package: `cpack --config build/release/CPackConfig.cmake`.

install(DIRECTORY monitoring DESTINATION share/orrery)
install(FILES debian/cluster.toml DESTINATION share/orrery/examples)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/examples/ DESTINATION share/orrery/examples PATTERN check.cmake EXCLUDE
  PATTERN target EXCLUDE)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs/ DESTINATION share/doc/orrery)
install(FILES ${PROJECT_SOURCE_DIR}/CHANGELOG.md DESTINATION share/doc/orrery)
install(FILES debian/copyright DESTINATION share/doc/orrery)
# The units name the program under the prefix, which is known only when installing.
foreach(name IN ITEMS orrery.service orrery@.service orrery-host@.service)
  install(CODE "
    file(READ ${CMAKE_CURRENT_SOURCE_DIR}/debian/${name} unit)
    string(REPLACE /usr/bin/orrery \"\${CMAKE_INSTALL_PREFIX}/bin/orrery\" unit \"\${unit}\")
    file(WRITE \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/systemd/system/${name}\" \"\${unit}\")")
endforeach()

set(CPACK_GENERATOR DEB)
# So that the prefix is /usr while installing, and not the staging folder.
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_PACKAGE_CONTACT "The Orrery project")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Distributed transactional key-value database, with its simulator")
set(CPACK_PACKAGE_DESCRIPTION "The server and command-line tool, the simulator, and the C++ libraries.")
set(CPACK_PACKAGE_DIRECTORY ${CMAKE_BINARY_DIR}/package)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
# Loaded at run time, so dpkg-shlibdeps does not see them. Debian 13 and Ubuntu 24.04 use the names with t64.
set(CPACK_DEBIAN_PACKAGE_DEPENDS "adduser, libcurl4t64 | libcurl4, tzdata")
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "ca-certificates, libgoogle-perftools4t64 | libgoogle-perftools4")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/debian/postinst ${CMAKE_CURRENT_SOURCE_DIR}/debian/prerm
                                       ${CMAKE_CURRENT_SOURCE_DIR}/debian/postrm)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_DEBUGINFO_PACKAGE ON)
set(CPACK_OBJCOPY_EXECUTABLE ${CMAKE_CURRENT_SOURCE_DIR}/debian/objcopy)
set(CPACK_DEBIAN_COMPRESSION_TYPE zstd)
set(CPACK_ORRERY_OPTIMIZED ${ORRERY_OPTIMIZED})
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_SOURCE_DIR}/refuse_unoptimized.cmake)
include(CPack)
