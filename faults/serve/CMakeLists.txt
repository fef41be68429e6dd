# `orrery-sim serve`: real clients on a simulated cluster. The command itself is in ../commands.
orrery_library(orrery_serve_recording
  SOURCES recording_file.cc
  LIBRARIES orrery_capsule)
orrery_library(orrery_serve
  SOURCES gateway.cc live_program.cc loopback.cc resp_transcript.cc serve_plan.cc served_run.cc traffic_trace.cc
    user_command.cc
  LIBRARIES orrery_serve_recording orrery_faults)
