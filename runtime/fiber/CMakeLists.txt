orrery_library(orrery_fiber
  SOURCES domain.cc fiber.cc fiber_debug.cc fiber_switch.cc indexed_heap.cc scheduler.cc stack_pool.cc
    overlap.cc retry.cc side_stack.cc synchronization.cc wait_queue.cc
  LIBRARIES orrery_base Boost::context fmt::fmt
  PACKAGED)
orrery_test(orrery_fiber_test
  SOURCES fiber_bench_test.cc indexed_heap_test.cc kill_test.cc scheduler_test.cc synchronization_test.cc
    long_work_test.cc overlap_test.cc
  LIBRARIES orrery_fiber)
