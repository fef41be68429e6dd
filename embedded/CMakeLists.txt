# The database on one event loop, in either world.
orrery_library(orrery_embedded
  SOURCES
    backup.cc buffered_transaction.cc collector.cc core.cc families.cc folder.cc layout.cc rows.cc timeline.cc writer.cc
  LIBRARIES orrery_storage orrery_api orrery_backup_core
  PACKAGED)

# The same for threads.
orrery_library(orrery_database
  SOURCES database.cc database_backup.cc database_loop.cc database_path.cc database_reads.cc database_statistics.cc
    database_traffic.cc database_transaction.cc
  LIBRARIES orrery_embedded orrery_real orrery_directory_store
  PACKAGED)

orrery_test(orrery_embedded_test
  SOURCES layout_test.cc timeline_test.cc
  LIBRARIES orrery_embedded)
orrery_test(orrery_embedded_sim_test
  SOURCES backup_sim_test.cc visibility_test.cc ../storage/testing/sim_harness.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_embedded orrery_storage_testing orrery_sim orrery_object_store)
orrery_test(orrery_database_test
  SOURCES database_test.cc
    database_backup_test.cc database_property_test.cc database_families_test.cc database_operations_test.cc
  LIBRARIES orrery_database)

include(package.cmake)
