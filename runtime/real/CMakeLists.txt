find_package(spdlog REQUIRED)

# Also for programs that have no event loop.
orrery_library(orrery_posix SOURCES posix_error.cc whole_file.cc LIBRARIES orrery_base PACKAGED)

orrery_library(orrery_real
  SOURCES address.cc net/connection.cc net/frame.cc net/frame_pool.cc os_encryption.cc os_random.cc net/out_queue.cc real_clock.cc real_disk.cc
    real_log.cc real_network.cc real_offload.cc real_process.cc profile/resident_memory.cc real_rocks_host.cc real_stream.cc
    tls/tls_identity.cc tls/tls_stream.cc net/twin_watch.cc
    profile/cpu_profiler.cc profile/heap_profiler.cc faulty_env.cc net/frame_guard.cc net/dialer.cc net/resolver.cc loop_thread.cc owner_guard.cc owner_only_env.cc private_file.cc profile/turn_meter.cc
    cgroups.cc cores.cc
    tls/certificate_name.cc tls/certificate_watch.cc tls/cluster_tls.cc net/connection_tls.cc tls/tls_channel.cc real_network_handshake.cc
    directory_sync.cc no_wait_files.cc
  LIBRARIES orrery_runtime orrery_encryption orrery_fiber orrery_posix spdlog::spdlog Threads::Threads OpenSSL::SSL ${ORRERY_ROCKSDB_LIBRARY} ${CMAKE_DL_LIBS}
  PACKAGED)

orrery_library(orrery_certificate_authority SOURCES tls/certificate_authority.cc LIBRARIES orrery_real)
orrery_library(orrery_password_key SOURCES password_key.cc LIBRARIES orrery_real)
orrery_library(orrery_test_certificates SOURCES tls/test_certificates.cc LIBRARIES orrery_real)

orrery_test(orrery_real_test
  SOURCES address_test.cc net/frame_test.cc net/out_queue_test.cc real_disk_test.cc real_network_test.cc real_process_test.cc
    cgroups_test.cc tls/tls_stream_test.cc net/twin_watch_test.cc no_wait_files_test.cc
    event_loop_test.cc net/frame_pool_test.cc loop_thread_test.cc profile/turn_meter_test.cc
    tls/certificate_authority_test.cc tls/cluster_tls_test.cc
  LIBRARIES orrery_real orrery_test_certificates orrery_certificate_authority)

orrery_program(orrery_echo_bench SOURCES net/echo_bench.cc LIBRARIES orrery_real BENCHMARK)

orrery_fuzz_target(orrery_real_frame_fuzz SOURCE net/fuzz/frame_fuzz.cc LIBRARIES orrery_real)

# Programs of their own: they replace getaddrinfo.
orrery_test(orrery_resolver_test SOURCES net/resolver_test.cc LIBRARIES orrery_real ${CMAKE_DL_LIBS} ALONE)
orrery_test(orrery_dialer_test SOURCES net/dialer_test.cc LIBRARIES orrery_real ${CMAKE_DL_LIBS} ALONE)

# Likewise: it replaces fsync.
orrery_test(orrery_directory_sync_test SOURCES directory_sync_test.cc LIBRARIES orrery_real ALONE)

# Likewise: it loads gperftools, which reads the environment once. Sanitizers deliver signals in their own way.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
  orrery_test(orrery_cpu_profiler_test SOURCES profile/cpu_profiler_test.cc LIBRARIES orrery_real ALONE)
endif()
