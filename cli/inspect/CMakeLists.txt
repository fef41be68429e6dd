# `orrery inspect`: reading a stopped data directory, and printing it.
orrery_library(orrery_inspect_reader
  SOURCES
    compact.cc engine_files.cc keyspaces.cc log_entries.cc pairs.cc reader_lock.cc replicas.cc stopped_directory.cc
    verify.cc verify_files.cc verify_replicas.cc verify_rows.cc versions.cc
  LIBRARIES orrery_storage_offline orrery_server orrery_database orrery_real)
orrery_library(orrery_inspect
  SOURCES
    command.cc print_checks.cc print_files.cc print_log.cc print_pairs.cc print_regions.cc print_rows.cc print_stats.cc
    print_table.cc print_versions.cc
  LIBRARIES orrery_inspect_reader orrery_cli)
