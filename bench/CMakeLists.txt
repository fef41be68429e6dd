# What idle regions cost: docs/reference/performance.md.
orrery_program(idle_regions SOURCES idle_regions.cc LIBRARIES orrery_kv orrery_real BENCHMARK)
# What stores compute for SQL servers: docs/reference/performance.md.
orrery_program(sql_scan SOURCES sql_scan.cc
  LIBRARIES orrery_coprocessor orrery_txn orrery_real ${ORRERY_ROCKSDB_LIBRARY} BENCHMARK)

# An embedded database against RocksDB alone: docs/reference/performance.md.
orrery_program(embedded_ycsb SOURCES embedded_ycsb.cc LIBRARIES orrery_database fmt::fmt BENCHMARK)

# The comparison of ci/bench. Built only where its packages (ci/packages-bench.txt) are installed.
find_package(Protobuf QUIET)
find_package(gRPC CONFIG QUIET)
find_program(ORRERY_PROTOC protoc)
if(NOT Protobuf_FOUND OR NOT gRPC_FOUND OR NOT ORRERY_PROTOC)
  message(STATUS "orrery_load: gRPC is not installed (ci/deps bench), not built")
  return()
endif()

set(generated ${CMAKE_BINARY_DIR}/gen/bench)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
  OUTPUT ${generated}/etcd_kv.pb.cc
  COMMAND ${ORRERY_PROTOC} --proto_path=${CMAKE_SOURCE_DIR} --cpp_out=${CMAKE_BINARY_DIR}/gen bench/etcd_kv.proto
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  DEPENDS etcd_kv.proto COMMENT "protoc bench/etcd_kv.proto" VERBATIM)
add_library(orrery_etcd_api STATIC ${generated}/etcd_kv.pb.cc)
target_include_directories(orrery_etcd_api SYSTEM PUBLIC ${CMAKE_BINARY_DIR}/gen)
target_compile_options(orrery_etcd_api PRIVATE -w)
target_compile_options(orrery_etcd_api INTERFACE -Wno-cpp)  # Abseil includes <ciso646>, which libstdc++ warns of.
target_link_libraries(orrery_etcd_api PUBLIC gRPC::grpc++ protobuf::libprotobuf)

orrery_program(orrery_load SOURCES main.cc load.cc etcd_load.cc orrery_load.cc redis_load.cc rocks_load.cc
  LIBRARIES orrery_cli orrery_etcd_api ${ORRERY_ROCKSDB_LIBRARY} Threads::Threads BENCHMARK)
