# Converts stopped data directories of format 0: `orrery migrate`.
orrery_library(orrery_migration
  SOURCES
    baseline.cc convert.cc election.cc format0.cc format0_sessions.cc migration.cc store_directory.cc
  LIBRARIES orrery_kv orrery_real)
orrery_test(orrery_migration_test SOURCES migrate_test.cc LIBRARIES orrery_migration)
