# What stores are asked, answer and apply, as lines of a trace.
orrery_library(orrery_key_text SOURCES key_text.cc LIBRARIES orrery_client orrery_workloads)
orrery_library(orrery_tracer
  SOURCES
    answer_audit.cc answer_promises.cc cluster_tracer.cc promise_ledger.cc region_tracer.cc request_audit.cc
    row_tracer.cc snapshot_read.cc version_audit.cc
  LIBRARIES orrery_key_text orrery_server orrery_sim)
orrery_test(orrery_tracer_test SOURCES promises_test.cc version_audit_test.cc LIBRARIES orrery_sim_rocks_hooks orrery_tracer)
