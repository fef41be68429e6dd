# What stores are asked, answer and apply, as lines of a trace.
orrery_library(orrery_tracer
  SOURCES cluster_tracer.cc key_text.cc region_tracer.cc row_tracer.cc version_audit.cc snapshot_read.cc
  LIBRARIES orrery_server orrery_sim orrery_workloads)
