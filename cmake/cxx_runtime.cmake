# A compiler that is newer than the distribution's brings a newer C++ runtime, which the machines that run Orrery lack. An
# installation then has its own copy in lib/orrery, where the programs and the shared libraries look first.

include(GNUInstallDirs)

separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
foreach(name IN ITEMS libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${flags} -print-file-name=${name}
    OUTPUT_VARIABLE library OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${library} library)
  if(NOT library MATCHES "^(/usr)?/lib")
    # Stripped, because cpack cannot split off the debug information of a library that has no build id.
    set(copy ${CMAKE_BINARY_DIR}/cxx_runtime/${name})
    file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/cxx_runtime)
    execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${copy} ${library} COMMAND_ERROR_IS_FATAL ANY)
    install(FILES ${copy} DESTINATION lib/orrery COMPONENT package)
  endif()
endforeach()

# Lets `target`, which is installed in the folder `destination`, find that copy. The path is already set in the build folder.
function(orrery_use_installed_runtime target destination)
  cmake_path(ABSOLUTE_PATH destination BASE_DIRECTORY ${CMAKE_INSTALL_PREFIX})
  file(RELATIVE_PATH way ${destination} ${CMAKE_INSTALL_PREFIX}/lib/orrery)
  set_target_properties(${target} PROPERTIES INSTALL_RPATH "$ORIGIN/${way}" BUILD_WITH_INSTALL_RPATH ON)
endfunction()
