orrery_library(orrery_rpc
  SOURCES rpc_bundles.cc rpc_client.cc rpc_frame.cc rpc_server.cc rpc_transport.cc send_windows.cc
  LIBRARIES orrery_fiber orrery_runtime
  PACKAGED)
orrery_test(orrery_rpc_test
  SOURCES rpc_bundles_test.cc rpc_frame_test.cc rpc_test.cc send_windows_test.cc
  LIBRARIES orrery_rpc)

orrery_fuzz_target(orrery_rpc_frame_fuzz SOURCE fuzz/rpc_frame_fuzz.cc LIBRARIES orrery_rpc)
