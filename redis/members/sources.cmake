target_sources(orrery_redis PRIVATE members/member_rows.cc members/random_members.cc members/row_sampler.cc)
target_link_libraries(orrery_redis PRIVATE OpenSSL::Crypto)
orrery_test(orrery_redis_members_test
  SOURCES members/members_test.cc service_fixture.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_redis orrery_client_testing orrery_sim orrery_workloads)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME clients_redis_differential
         COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/clients/redis_differential/differential_test.py
           $<TARGET_FILE:orrery>)
set_tests_properties(clients_redis_differential PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)
