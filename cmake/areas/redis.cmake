orrery_test(orrery_redis_limits_test
  SOURCES server/redis/limits_test.cc server/redis/property_test.cc server/redis/service_fixture.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_redis orrery_client_testing orrery_sim orrery_workloads)
