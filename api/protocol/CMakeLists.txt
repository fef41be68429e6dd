# Front ends, one for each protocol.
add_subdirectory(http)
add_subdirectory(grpc)
add_subdirectory(resp)

orrery_library(orrery_stall_watch SOURCES stall_watch.cc LIBRARIES orrery_http)
