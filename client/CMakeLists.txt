orrery_library(orrery_client
  SOURCES
    admin_client.cc kv_client.cc kv_data.cc options.cc pd_client.cc region_cache.cc region_error.cc region_finder.cc
    router.cc transaction.cc txn/acquire.cc txn/clear_locks.cc txn/commit.cc txn/compute.cc txn/failure.cc txn/lock_resolver.cc
    txn/region_caller.cc txn/snapshot.cc
    await_serving.cc manual_transaction.cc write_op.cc
  LIBRARIES orrery_region_proto orrery_api orrery_kv_api orrery_pd_api orrery_rpc orrery_fiber orrery_runtime)
# A cluster of one store, for tests of clients.
orrery_library(orrery_client_testing
  SOURCES testing/fake_rows.cc testing/fake_store.cc
  LIBRARIES orrery_client)
orrery_test(orrery_client_test
  SOURCES kv_client_test.cc region_cache_test.cc region_error_test.cc router_test.cc transaction_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_client_testing orrery_sim)
