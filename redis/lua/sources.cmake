target_sources(orrery_redis PRIVATE lua/script_commands.cc)
