target_sources(orrery_redis PRIVATE
  groups/admin_commands.cc groups/claim_commands.cc groups/delivery_commands.cc groups/group.cc groups/group_commands.cc
  groups/id_spans.cc groups/info_commands.cc groups/pending_command.cc groups/progress.cc stream_ids.cc stream_reads.cc)
orrery_test(orrery_redis_groups_test
  SOURCES groups/groups_test.cc service_fixture.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_redis orrery_client_testing orrery_sim orrery_workloads)
