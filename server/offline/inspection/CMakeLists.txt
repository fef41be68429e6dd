# Reads and verifies a stopped data directory: `orrery inspect`.
orrery_library(orrery_inspection
  SOURCES
    compact.cc engine_files.cc keyspaces.cc log_entries.cc pairs.cc reader_lock.cc replicas.cc stopped_directory.cc
    verify.cc verify_files.cc verify_replicas.cc verify_rows.cc versions.cc
  LIBRARIES orrery_storage_offline orrery_known_cluster orrery_pd orrery_txn orrery_database orrery_real)
