find_package(Python3 REQUIRED COMPONENTS Interpreter)

# Clusters of real processes that run short of space or memory, get hot, are observed, use TLS, are installed from the
# package, have users, are encrypted, backed up, inspected once stopped, and are recovered. Offline commands that crash.
foreach(name IN ITEMS resources memory hot_regions observe prometheus package tls inspect access backup recover health command_line
                      encryption offline_crash joining addresses lost_answers settings read_costs reconcile shards)
  add_test(NAME operations_${name}
           COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${CMAKE_BINARY_DIR})
  set_tests_properties(operations_${name} PROPERTIES TIMEOUT 600 ENVIRONMENT
                       PYTHONPATH=${PROJECT_SOURCE_DIR}/ci/tools:${PROJECT_SOURCE_DIR}/tests/bad_input)
endforeach()

# The modes and the owners of the files that commands write. The second needs root, or sudo without a password.
add_test(NAME operations_file_modes COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/files_test.py ${CMAKE_BINARY_DIR} Modes)
add_test(NAME operations_file_owners COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/files_test.py ${CMAKE_BINARY_DIR} Owners)
set_tests_properties(operations_file_modes operations_file_owners PROPERTIES TIMEOUT 600 ENVIRONMENT
                     PYTHONPATH=${PROJECT_SOURCE_DIR}/ci/tools)
set_tests_properties(operations_file_owners PROPERTIES SKIP_RETURN_CODE 77 LABELS outside)

# The cluster page, in a browser.
orrery_browser_test(operations_cluster_page cluster_page_test.py ${CMAKE_BINARY_DIR})

# Bulk imports, and backups of embedded databases.
add_test(NAME operations_ingest COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/ingest_test.py ${CMAKE_BINARY_DIR})
add_test(NAME operations_embedded_backup
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/embedded_backup_test.py ${CMAKE_BINARY_DIR} Closed Online)
add_test(NAME operations_embedded_backup_s3
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/embedded_backup_test.py ${CMAKE_BINARY_DIR} Bucket)
set_tests_properties(operations_embedded_backup_s3 PROPERTIES SKIP_RETURN_CODE 77)
# Change feeds, and restores to a moment.
add_test(NAME operations_feed COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/feed_test.py ${CMAKE_BINARY_DIR} Watching Restoring)
add_test(NAME operations_histories COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/histories_test.py ${CMAKE_BINARY_DIR})
add_test(NAME operations_feed_grpc COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/feed_test.py ${CMAKE_BINARY_DIR} Grpc)
add_test(NAME operations_redis_events COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/redis_events_test.py ${CMAKE_BINARY_DIR})
set_tests_properties(operations_redis_events operations_feed operations_feed_grpc operations_ingest operations_embedded_backup
                     operations_histories
                     operations_embedded_backup_s3 PROPERTIES TIMEOUT 900 ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/ci/tools)

add_executable(orrery_tls_client tls_client.cc)
target_include_directories(orrery_tls_client PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(orrery_tls_client PRIVATE orrery_client_package)
set_tests_properties(operations_tls PROPERTIES REQUIRED_FILES ${CMAKE_BINARY_DIR}/orrery_tls_client)

# The S3 location of backups against a mock, and against SeaweedFS, which the first run installs.
foreach(name IN ITEMS s3_faults s3_server backup_s3)
  add_test(NAME operations_${name}
           COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${CMAKE_BINARY_DIR})
  set_tests_properties(operations_${name} PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77 ENVIRONMENT
                       PYTHONPATH=${PROJECT_SOURCE_DIR}/ci/tools:${PROJECT_SOURCE_DIR}/tests/bad_input)
endforeach()
orrery_program(orrery_s3_conformance SOURCES ${PROJECT_SOURCE_DIR}/client/backup/stores/s3/s3_conformance_test.cc
  LIBRARIES orrery_backup_location TEST)
orrery_program(orrery_location_client SOURCES location_client.cc LIBRARIES orrery_backup_location COMMAND)
set_tests_properties(operations_s3_faults PROPERTIES REQUIRED_FILES ${CMAKE_BINARY_DIR}/orrery_location_client)
set_tests_properties(operations_s3_server PROPERTIES
  REQUIRED_FILES "${CMAKE_BINARY_DIR}/orrery_location_client;${CMAKE_BINARY_DIR}/orrery_s3_conformance")

set_tests_properties(operations_prometheus operations_package operations_embedded_backup_s3 operations_s3_server
                     operations_backup_s3 operations_feed_grpc PROPERTIES LABELS outside)
