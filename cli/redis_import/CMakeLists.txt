# `orrery redis-import`: a client of both servers.
pkg_check_modules(hiredis REQUIRED hiredis)  # Its compiler flags would invalidate the precompiled header.
orrery_library(orrery_redis_import
  SOURCES command.cc connection.cc import.cc key_reader.cc transfer.cc
  LIBRARIES orrery_cli ${hiredis_LINK_LIBRARIES} OpenSSL::SSL)
