# The Redis workload's part of orrery_workloads and of its test. Paths are relative to workloads/.
set(redis_workload_sources
  redis/board_law.cc redis/lock_law.cc redis/queue_law.cc redis/redis_model.cc redis/redis_visit.cc
  redis/redis_workload.cc redis/several_keys.cc redis/shelf_law.cc)
set(redis_workload_tests redis/laws_test.cc)
