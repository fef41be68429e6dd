# HTTP: a codec without I/O, and the door that speaks it over any Stream.
orrery_library(orrery_http
  SOURCES http_connection.cc http_door.cc http_fetch.cc http_message.cc
  LIBRARIES orrery_fiber orrery_runtime)
orrery_test(orrery_http_test
  SOURCES http_door_test.cc http_message_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_http orrery_sim)
orrery_fuzz_target(orrery_http_reader_fuzz SOURCE fuzz/http_reader_fuzz.cc LIBRARIES orrery_http)
