# Folders add their own libraries: encryption (at rest), fiber (fibers), rpc (RPC on Network), real (Asio and POSIX).
orrery_library(orrery_runtime
  SOURCES disk.cc
  LIBRARIES orrery_base fmt::fmt
  PACKAGED)

foreach(folder IN ITEMS encryption fiber rpc real)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
