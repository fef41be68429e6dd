target_sources(orrery_redis PRIVATE
  groups/admin_commands.cc groups/claim_commands.cc groups/delivery_commands.cc groups/group.cc groups/group_commands.cc
  groups/id_spans.cc groups/info_commands.cc groups/pending_command.cc groups/progress.cc stream_ids.cc stream_reads.cc)
