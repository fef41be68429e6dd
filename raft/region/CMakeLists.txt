# Values of the shell: no engine, no fibers.
orrery_library(orrery_region_values
  SOURCES store/changed_regions.cc log/entry.cc log/region_command.cc store/envelope.cc hash_check.cc log/log_sizes.cc merge.cc
    store/range_index.cc split.cc store/store_contacts.cc
  LIBRARIES orrery_api orrery_raft_core)
orrery_test(orrery_region_values_test
  SOURCES log/entry_test.cc store/envelope_test.cc log/log_sizes_test.cc store/range_index_test.cc split_test.cc
    store/store_contacts_test.cc budget_test.cc hash_check_test.cc merge_test.cc store/changed_regions_test.cc
  LIBRARIES orrery_region_values)

# The shell of raft/core: peers, their storage, and the loop of a store.
orrery_library(orrery_region
  SOURCES
    options.cc region_keys.cc region_snapshot.cc log/group_storage.cc store/transport.cc proposals.cc reads.cc
    peer.cc ready.cc apply.cc split_region.cc membership.cc snapshot.cc log/log_claims.cc log_gc.cc consistency.cc
    follower_watch.cc sleep.cc log/apply_queue.cc log/row_portions.cc log/log_retention.cc log/old_entries.cc
    state_hash.cc snapshot/snapshot_message.cc snapshot/snapshot_sender.cc snapshot/snapshot_receiver.cc
    snapshot/transfer_places.cc
    store/store.cc store/store_messages.cc store/store_snapshots.cc store/store_destroy.cc store/store_sleep.cc change_members.cc
    fill.cc snapshot/fill_import.cc snapshot/fill_stream.cc snapshot/fills.cc
    merge_region.cc store/store_merge.cc store/snapshot_queues.cc store/replica_removals.cc store/pending_replicas.cc
    store/log_room.cc store/entry_fetches.cc
  LIBRARIES orrery_region_values orrery_storage orrery_fiber orrery_runtime)

orrery_library(orrery_error_reply SOURCES error_reply.cc LIBRARIES orrery_region orrery_kv_api orrery_rpc)

orrery_test(orrery_region_test
  SOURCES store/inbox_test.cc store/helper_queue_test.cc log/log_claims_test.cc log/old_entries_test.cc
    snapshot/snapshot_stream_test.cc snapshot/transfer_places_test.cc store/log_room_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_region orrery_storage_testing orrery_sim)

foreach(name IN ITEMS entry envelope snapshot_message records)
  orrery_fuzz_target(orrery_region_${name}_fuzz SOURCE fuzz/${name}_fuzz.cc LIBRARIES orrery_region)
endforeach()
