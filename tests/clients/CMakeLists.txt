find_package(Python3 REQUIRED COMPONENTS Interpreter)

# TiKV's own client libraries on real processes. The first run builds or installs them.
foreach(language IN ITEMS go python)
  add_test(NAME clients_${language}
           COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/clients_test.py $<TARGET_FILE:orrery>
             ${CMAKE_BINARY_DIR}/clients ${language})
  set_tests_properties(clients_${language} PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77)
endforeach()

# The programs of docs/use/first-program.md. ci/nightly runs the one in Rust.
foreach(language IN ITEMS go python)
  add_test(NAME clients_example_${language}
           COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py $<TARGET_FILE:orrery>
             ${CMAKE_BINARY_DIR}/clients ${language})
  set_tests_properties(clients_example_${language} PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77 LABELS outside)
endforeach()

add_test(NAME clients_redis_tools
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/redis_tools_test.py $<TARGET_FILE:orrery>)
set_tests_properties(clients_redis_tools PROPERTIES TIMEOUT 300)

add_test(NAME clients_redis
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/redis_test.py $<TARGET_FILE:orrery> ${CMAKE_BINARY_DIR}/clients)
set_tests_properties(clients_redis PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)

# Imports and HyperLogLog beside a real redis-server, and a few of the library checks; ci/nightly runs them all.
add_test(NAME clients_redis_reference
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/redis_reference_test.py $<TARGET_FILE:orrery> ${CMAKE_BINARY_DIR}/clients)
add_test(NAME clients_redis_apps
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/redis_apps_test.py $<TARGET_FILE:orrery> ${CMAKE_BINARY_DIR}/clients
           --only bullmq,celery,django_redis_incr,redis_py_lock)
set_tests_properties(clients_redis_reference clients_redis_apps PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77)
set_tests_properties(clients_redis clients_redis_reference PROPERTIES RESOURCE_LOCK redis_py_environment)

add_test(NAME clients_redis_differential
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/redis_differential/differential_test.py $<TARGET_FILE:orrery>)
add_test(NAME clients_redis_events
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/redis_differential/events_test.py $<TARGET_FILE:orrery>)
set_tests_properties(clients_redis_differential clients_redis_events PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)
add_test(NAME clients_redis_failover
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/redis_failover/failover_test.py $<TARGET_FILE:orrery>
           ${CMAKE_BINARY_DIR}/clients)
set_tests_properties(clients_redis_failover PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77)

set_tests_properties(clients_go clients_python clients_redis clients_redis_reference clients_redis_apps clients_redis_failover
                     clients_redis_differential clients_redis_events PROPERTIES LABELS outside)

orrery_pinned_python(grpc python)
foreach(name IN ITEMS differential etcdctl)
  add_test(NAME clients_etcd_${name}
           COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/etcd/${name}_test.py $<TARGET_FILE:orrery>)
  set_tests_properties(clients_etcd_${name} PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77 LABELS outside)
endforeach()
