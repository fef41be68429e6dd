orrery_library(orrery_encryption
  SOURCES cipher.cc encrypted_disk.cc encrypted_env.cc encrypted_runtime.cc file_keys.cc master_keys.cc
  LIBRARIES orrery_runtime OpenSSL::Crypto ${ORRERY_ROCKSDB_LIBRARY}
  PACKAGED)
