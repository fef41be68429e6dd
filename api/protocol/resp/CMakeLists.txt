# Redis: a codec without I/O, and the door that speaks it over any Stream.
orrery_library(orrery_redis_door
  SOURCES redis_connection.cc redis_door.cc resp_reader.cc resp_writer.cc
  LIBRARIES orrery_fiber orrery_runtime)
orrery_test(orrery_redis_door_test
  SOURCES redis_door_test.cc resp_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_redis_door orrery_resp_client orrery_sim)
orrery_fuzz_target(orrery_resp_reader_fuzz SOURCE fuzz/resp_reader_fuzz.cc LIBRARIES orrery_redis_door)

# A client, for workloads and tests.
orrery_library(orrery_resp_client SOURCES redis_visit.cc visit_log.cc LIBRARIES orrery_client)
