# gRPC: a codec without I/O, and the door that speaks it over any Stream.
orrery_library(orrery_grpc
  SOURCES grpc_connection.cc grpc_door.cc grpc_services.cc grpc_session.cc grpc_text.cc gzip.cc
  LIBRARIES orrery_fiber orrery_runtime orrery_http orrery_grpc_proto PkgConfig::nghttp2 PkgConfig::isal)
orrery_library(orrery_grpc_test_client
  SOURCES grpc_test_client.cc
  LIBRARIES orrery_base PkgConfig::nghttp2)
orrery_test(orrery_grpc_test
  SOURCES grpc_door_test.cc grpc_session_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_grpc orrery_grpc_test_client orrery_tikv_proto orrery_sim)
orrery_fuzz_target(orrery_grpc_session_fuzz SOURCE fuzz/grpc_session_fuzz.cc LIBRARIES orrery_grpc)
