target_sources(orrery_redis PRIVATE
  lua/script_commands.cc lua/script_run.cc lua/script_store.cc lua/scripts.cc)
# The interpreter and its libraries, which alone see Lua's headers.
orrery_library(orrery_lua
  SOURCES
    lua/heap.cc lua/interpreter.cc lua/json.cc lua/message_pack.cc lua/pattern.cc lua/pattern_functions.cc
    lua/redis_library.cc lua/replies.cc lua/sandbox.cc lua/sha1.cc lua/struct.cc
  LIBRARIES orrery_redis_door fmt::fmt)
target_link_libraries(orrery_lua PRIVATE PkgConfig::lua PkgConfig::md)
target_link_libraries(orrery_redis PUBLIC orrery_lua)
orrery_test(orrery_redis_lua_test
  SOURCES lua/lua_test.cc service_fixture.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_redis orrery_client_testing orrery_sim orrery_workloads PkgConfig::lua)
