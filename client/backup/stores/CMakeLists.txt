orrery_library(orrery_object_store
  SOURCES ../disk_object_store.cc ../encrypted_store.cc ../object_name.cc
  LIBRARIES orrery_runtime orrery_encryption fmt::fmt
  PACKAGED)
orrery_library(orrery_directory_store SOURCES directory_store.cc LIBRARIES orrery_object_store orrery_real PACKAGED)
orrery_test(orrery_object_store_test SOURCES disk_object_store_test.cc encrypted_store_test.cc LIBRARIES orrery_object_store orrery_sim_disk)

# The places that a user can name: a directory or an S3 bucket.
orrery_library(orrery_backup_location
  SOURCES
    directory_location.cc location.cc s3/curl_library.cc s3/s3_address.cc s3/s3_http.cc s3/s3_listing.cc
    s3/s3_refusal.cc s3/s3_signature.cc s3/s3_store.cc s3/web_identity.cc
  LIBRARIES orrery_directory_store ${CMAKE_DL_LIBS} pugixml::pugixml OpenSSL::Crypto)
target_include_directories(orrery_backup_location SYSTEM PRIVATE ${curl_INCLUDE_DIRS})  # Loaded at its first use.
orrery_test(orrery_backup_location_test
  SOURCES directory_location_test.cc s3/s3_address_test.cc s3/s3_signature_test.cc s3/web_identity_test.cc
  LIBRARIES orrery_backup_location)
orrery_fuzz_target(orrery_s3_answer_fuzz SOURCE fuzz/s3_answer_fuzz.cc LIBRARIES orrery_backup_location)
