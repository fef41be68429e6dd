target_sources(orrery_redis PRIVATE groups/group_commands.cc)
