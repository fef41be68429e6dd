# Child processes of the harness.
orrery_library(orrery_process
  SOURCES child_process.cc interrupt.cc worker_pool.cc
  LIBRARIES orrery_base)
orrery_test(orrery_process_test
  SOURCES worker_pool_test.cc
  LIBRARIES orrery_process)
