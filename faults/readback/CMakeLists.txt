# Compares what the engines hold with what was written to them.
orrery_library(orrery_read_back
  SOURCES checked_engine.cc checked_reads.cc due_rows.cc leftovers.cc read_back.cc written_rows.cc
  LIBRARIES orrery_key_text orrery_region orrery_server orrery_sim)
target_link_libraries(orrery_faults PUBLIC orrery_read_back)

orrery_test(orrery_read_back_test
  SOURCES final_scan_test.cc read_back_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_faults)
