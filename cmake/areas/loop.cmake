target_sources(orrery_real PRIVATE runtime/real/dialer.cc runtime/real/turn_meter.cc)
target_sources(orrery_fiber_test PRIVATE runtime/fiber/long_work_test.cc)
target_sources(orrery_real_test PRIVATE runtime/real/event_loop_test.cc runtime/real/turn_meter_test.cc)
# A program of its own: it replaces getaddrinfo.
orrery_test(orrery_dialer_test SOURCES runtime/real/dialer_test.cc LIBRARIES orrery_real ${CMAKE_DL_LIBS})
orrery_test(orrery_large_requests_test
  SOURCES server/txn/large_requests_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_cluster_fixture)
add_test(NAME bad_input_tls_files
  COMMAND python3 ${CMAKE_SOURCE_DIR}/tests/bad_input/tls_files_test.py $<TARGET_FILE:orrery> $<TARGET_FILE:orrery-sim>)
