# `orrery recover`: the command line of recovery/.
orrery_library(orrery_recover_command
  SOURCES command.cc directory.cc print_plan.cc
  LIBRARIES orrery_recovery orrery_inspect_reader orrery_cli)
