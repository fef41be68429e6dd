orrery_library(orrery_storage
  SOURCES
    rocks/blob_files.cc blocking_reader.cc committer.cc engine_options.cc rocks/import_env.cc key_codec.cc raft_log/log_cache.cc
    raft_log/log_recovery.cc raft_log/log_store.cc pending_import.cc range_export.cc rocks/rocks_core.cc rocks/rocks_engine.cc rocks/rocks_import.cc
    rocks/import_staging.cc
    rocks/rocks_iterator.cc rocks/rocks_open.cc rocks/rocks_options.cc snapshot_chunk.cc store_ident.cc rocks/table_check.cc rocks/table_layout.cc
    raft_log/term_index.cc wal/wal_check.cc wal/wal_order_env.cc write_batch.cc
    data_format.cc rocks/rocks_maintenance.cc store_directory.cc
    rocks/compaction_guard.cc engine.cc cache/gap_iterator.cc cache/known_gaps.cc cache/newest_versions.cc cache/read_caches.cc
    rocks/entry_tree.cc cache/read_cache_audit.cc rocks/tree_memtable.cc
    rocks/blob_check.cc damage_record.cc guarded_disk.cc rocks/manifest.cc rocks/rocks_scrub.cc wal/synced_sizes.cc
    journal/format.cc journal/log_rows.cc journal/reader.cc journal/writer.cc rocks/rocks_journal.cc rocks/rocks_wal.cc
    rocks/manifest_guard.cc rocks/table_summary.cc rocks/torn_manifest.cc rocks/write_pacer.cc
    journal/deferred_rows.cc journal/sorted_batch.cc
    dropped_ranges.cc rocks/range_drops.cc rocks/table_purge.cc
    rocks/table_indexes.cc rocks/table_moves.cc
  LIBRARIES orrery_encryption orrery_runtime orrery_fiber ${ORRERY_ROCKSDB_LIBRARY}
  PACKAGED)

# An engine without a disk, a node without a network, and the two worlds the conformance suite runs in.
orrery_library(orrery_storage_testing
  SOURCES testing/model_engine.cc testing/test_world.cc
  LIBRARIES orrery_storage orrery_encryption)

orrery_test(orrery_storage_test
  SOURCES codec_test.cc committer_test.cc engine_conformance_test.cc raft_log/log_store_test.cc store_directory_test.cc
    testing/real_harness.cc rocks/entry_tree_test.cc cache/known_gaps_test.cc
  LIBRARIES orrery_storage_testing orrery_real)

orrery_test(orrery_storage_sim_test
  SOURCES engine_conformance_test.cc engine_watch_test.cc large_value_test.cc row_observer_test.cc storage_sim_test.cc testing/sim_harness.cc
    import_kill_test.cc rocks/range_drops_test.cc rocks/compaction_guard_test.cc journal/held_rows_test.cc journal/journal_test.cc rocks/manifest_guard_test.cc
    rocks/point_read_test.cc rocks/table_summary_test.cc rocks/write_pacer_test.cc rocks/large_store_test.cc
  LIBRARIES orrery_storage_testing orrery_sim_rocks orrery_sim_rocks_hooks)

# The log check against the simulated disk.
orrery_test(orrery_wal_check_test
  SOURCES wal/wal_check_test.cc wal/wal_crash_test.cc wal/wal_rot_test.cc
  LIBRARIES orrery_sim_rocks_workload orrery_sim_rocks_hooks orrery_storage)

orrery_program(orrery_commit_bench SOURCES commit_bench.cc LIBRARIES orrery_storage orrery_real BENCHMARK)
orrery_program(orrery_value_bench SOURCES value_bench.cc LIBRARIES orrery_storage orrery_real BENCHMARK)

orrery_fuzz_target(orrery_stored_fuzz SOURCE fuzz/stored_fuzz.cc LIBRARIES orrery_storage)

# Wraps pthread functions, which the sanitizers need for themselves.
if(NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
  orrery_test(orrery_wal_sync_race_test
    SOURCES wal/wal_sync_race_test.cc
    LIBRARIES orrery_storage orrery_real ${CMAKE_DL_LIBS}
    ALONE)
endif()

# Alone, so that no other test runs with the replacement.
orrery_test(orrery_rocks_crc32c_test SOURCES rocks/rocks_crc32c_test.cc rocks/rocks_crc32c.cc LIBRARIES orrery_storage ALONE)

orrery_test(orrery_write_stall_test
  SOURCES write_stall_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_storage orrery_sim)

add_subdirectory(offline)
