# Values of the shell: no engine, no fibers.
orrery_library(orrery_region_values
  SOURCES changed_regions.cc entry.cc region_command.cc envelope.cc hash_check.cc log_sizes.cc merge.cc range_index.cc split.cc store_contacts.cc
  LIBRARIES orrery_api orrery_raft_core)
orrery_test(orrery_region_values_test
  SOURCES entry_test.cc envelope_test.cc log_sizes_test.cc range_index_test.cc split_test.cc
    store_contacts_test.cc budget_test.cc hash_check_test.cc merge_test.cc changed_regions_test.cc
  LIBRARIES orrery_region_values)

# The shell of raft/core: peers, their storage, and the loop of a store.
orrery_library(orrery_region
  SOURCES
    options.cc region_keys.cc region_snapshot.cc group_storage.cc transport.cc proposals.cc reads.cc
    peer.cc ready.cc apply.cc split_region.cc membership.cc snapshot.cc log_claims.cc log_gc.cc consistency.cc
    follower_watch.cc sleep.cc apply_queue.cc row_portions.cc log_retention.cc old_entries.cc
    state_hash.cc snapshot_message.cc snapshot_sender.cc snapshot_receiver.cc
    store.cc store_messages.cc store_snapshots.cc store_destroy.cc store_sleep.cc change_members.cc
    merge_region.cc store_merge.cc snapshot_queues.cc replica_removals.cc
  LIBRARIES orrery_region_values orrery_storage orrery_fiber orrery_runtime)

orrery_library(orrery_error_reply SOURCES error_reply.cc LIBRARIES orrery_region orrery_kv_api orrery_rpc)

orrery_test(orrery_region_test
  SOURCES inbox_test.cc helper_queue_test.cc log_claims_test.cc old_entries_test.cc snapshot_stream_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_region orrery_storage_testing orrery_sim)

foreach(name IN ITEMS entry envelope snapshot_message records)
  orrery_fuzz_target(orrery_region_${name}_fuzz SOURCE fuzz/${name}_fuzz.cc LIBRARIES orrery_region)
endforeach()
