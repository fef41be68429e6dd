# A run as a list of decoded events, and the command that explains it.
orrery_library(orrery_explain
  SOURCES debugger.cc excerpt.cc explain_command.cc explanation.cc run_source.cc timeline.cc witness.cc
  LIBRARIES orrery_client orrery_shrink orrery_sim)
