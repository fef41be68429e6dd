target_sources(orrery_redis PRIVATE topology/topology_commands.cc)
