add_subdirectory(stores)

# The format, and the copying of any source. Needs no cluster.
orrery_library(orrery_backup_core
  SOURCES copier.cc job.cc layers.cc manifest.cc repository.cc retention.cc verify.cc
  LIBRARIES orrery_api orrery_object_store orrery_fiber orrery_runtime PkgConfig::zstd
  PACKAGED)
# Backups and restores of a cluster.
orrery_library(orrery_backup
  SOURCES change_log.cc cluster.cc create.cc etcd_keys.cc fence_job.cc find_history.cc follow.cc keyspace_map.cc
    raw_cut.cc region_filler.cc replay.cc restorable.cc restore.cc spread.cc
  LIBRARIES orrery_backup_core orrery_backup_proto orrery_client orrery_etcd_proto)

orrery_test(orrery_backup_test SOURCES format_test.cc LIBRARIES orrery_backup_core)
orrery_test(orrery_backup_failed_read_test
  SOURCES failed_read_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_backup_core orrery_object_store orrery_sim)
orrery_fuzz_target(orrery_backup_manifest_fuzz SOURCE fuzz/manifest_fuzz.cc LIBRARIES orrery_backup)
