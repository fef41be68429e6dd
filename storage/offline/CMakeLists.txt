# Readers of a stopped engine's files, for tools. Not part of a node.
orrery_library(orrery_storage_offline
  SOURCES live_files.cc offline_engine.cc read_only_db.cc read_only_env.cc stored_options.cc
    table_file.cc
  LIBRARIES orrery_storage orrery_encryption)
