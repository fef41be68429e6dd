# The places where backups are kept. Included by cli/CMakeLists.txt.
orrery_library(orrery_backup_location
  SOURCES backup/curl_library.cc backup/directory_store.cc backup/location.cc backup/s3_address.cc backup/s3_http.cc backup/s3_listing.cc
    backup/s3_refusal.cc backup/s3_signature.cc backup/s3_store.cc
  LIBRARIES orrery_directory_store ${CMAKE_DL_LIBS} pugixml::pugixml OpenSSL::Crypto)
target_include_directories(orrery_backup_location SYSTEM PRIVATE ${curl_INCLUDE_DIRS})  # Loaded at its first use.

orrery_test(orrery_backup_location_test
  SOURCES backup/directory_store_test.cc backup/s3_address_test.cc backup/s3_signature_test.cc
  LIBRARIES orrery_backup_location)

# Programs for the tests in tests/operations that start an S3 server or a mock of one.
add_executable(orrery_s3_conformance backup/s3_conformance_test.cc)
target_link_libraries(orrery_s3_conformance PRIVATE orrery_backup_location orrery_doctest_main)
add_executable(orrery_location_client ${PROJECT_SOURCE_DIR}/tests/operations/location_client.cc)
target_link_libraries(orrery_location_client PRIVATE orrery_backup_location)
foreach(target IN ITEMS orrery_s3_conformance orrery_location_client)
  orrery_precompiled(${target} orrery_precompiled)
endforeach()
