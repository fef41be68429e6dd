target_sources(orrery_redis PRIVATE
  topology/client_command.cc topology/command_command.cc topology/info_command.cc topology/monitor.cc
  topology/queries.cc topology/roster.cc topology/topology_commands.cc)
orrery_test(orrery_redis_topology_test
  SOURCES topology/topology_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_redis orrery_client_testing orrery_sim orrery_workloads)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME clients_redis_failover
         COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/clients/redis_failover/failover_test.py
           $<TARGET_FILE:orrery> ${CMAKE_BINARY_DIR}/clients)
set_tests_properties(clients_redis_failover PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77)
