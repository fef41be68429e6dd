orrery_library(orrery_object_store
  SOURCES ../disk_object_store.cc ../object_name.cc
  LIBRARIES orrery_runtime fmt::fmt
  PACKAGED)
orrery_library(orrery_directory_store SOURCES directory_store.cc LIBRARIES orrery_object_store orrery_real PACKAGED)
orrery_test(orrery_object_store_test SOURCES disk_object_store_test.cc LIBRARIES orrery_object_store orrery_sim_disk)
