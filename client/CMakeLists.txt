orrery_library(orrery_client
  SOURCES
    admin_client.cc caller.cc kv_client.cc kv_data.cc options.cc pd_client.cc region_cache.cc region_error.cc region_finder.cc
    request_sender.cc router.cc transaction.cc txn/acquire.cc txn/clear_locks.cc txn/commit.cc txn/compute.cc txn/failure.cc txn/lock_resolver.cc
    txn/region_caller.cc txn/snapshot.cc
    await_serving.cc manual_transaction.cc request_text.cc write_op.cc
    access_client.cc history_witness.cc inspect.cc keyspace_client.cc settings_client.cc state_hashes.cc store_tracker.cc upgrade_client.cc
    feed/change_feed.cc feed/quiet_ranges.cc feed/version_hold.cc
  LIBRARIES orrery_feed_api orrery_access_proto orrery_backup_proto orrery_cluster_proto orrery_region_proto orrery_api orrery_kv_api orrery_pd_api orrery_rpc orrery_fiber orrery_runtime
  PACKAGED)
# A cluster of one store, for tests of clients.
orrery_library(orrery_client_testing
  SOURCES testing/fake_rows.cc testing/fake_store.cc
  LIBRARIES orrery_client)
orrery_test(orrery_client_test
  SOURCES caller_test.cc kv_client_test.cc region_cache_test.cc region_error_test.cc request_text_test.cc router_test.cc transaction_test.cc
    pd_client_test.cc txn/region_caller_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_client_testing orrery_sim)

# Everything that a program gets by linking the client, for link_test.cc to judge.
orrery_linked_libraries(orrery_client client_libraries)
list(PREPEND client_libraries orrery_client)
list(JOIN client_libraries " " client_libraries)
if(NOT ORRERY_QUICK)  # That build has no objects that belong to one library.
  orrery_test(orrery_client_link_test SOURCES link_test.cc LIBRARIES "$<LINK_LIBRARY:WHOLE_ARCHIVE,orrery_client>" ALONE
    DEFINITIONS ORRERY_CLIENT_LIBRARIES="${client_libraries}")
endif()

# ClusterClient, all but Open, which the simulator defines for itself.
orrery_library(orrery_blocking_client SOURCES blocking/cluster_client.cc LIBRARIES orrery_client PACKAGED)
orrery_library(orrery_cluster_client
  SOURCES blocking/threaded_loop.cc
  LIBRARIES orrery_blocking_client orrery_real
  PACKAGED)
include(blocking/package.cmake)
