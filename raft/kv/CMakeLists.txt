orrery_library(orrery_kv
  SOURCES command.cc data_machine.cc erased_ranges.cc log_end.cc raw_store.cc raw_value.cc region_writes.cc write_memory.cc
  LIBRARIES orrery_region orrery_api)
orrery_test(orrery_kv_test
  SOURCES
    command_test.cc data_machine_test.cc erased_ranges_test.cc log_end_test.cc raw_value_test.cc
    region_writes_test.cc write_memory_test.cc testing/fake_cluster.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_kv orrery_storage_testing)

# What deciding and applying costs per write.
orrery_program(orrery_kv_bench SOURCES write_bench.cc LIBRARIES orrery_kv orrery_storage_testing BENCHMARK)

foreach(name IN ITEMS command ranges write_memory)
  orrery_fuzz_target(orrery_kv_${name}_fuzz SOURCE fuzz/${name}_fuzz.cc LIBRARIES orrery_kv)
endforeach()
