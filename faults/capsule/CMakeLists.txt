# Files that hold one run: pure.
orrery_library(orrery_capsule
  SOURCES anchor.cc capsule.cc capsule_check.cc capsule_format.cc capsule_parse.cc cause_hint.cc fault_entry.cc files.cc
    plain_text.cc ../scenario/knob_names.cc ../scenario/knobs.cc
  LIBRARIES orrery_module orrery_posix orrery_scenario orrery_store_config orrery_sim orrery_version)
orrery_test(orrery_capsule_test
  SOURCES capsule_test.cc cause_hint_test.cc files_test.cc
  LIBRARIES orrery_sim_rocks_hooks orrery_capsule)

orrery_fuzz_target(orrery_capsule_fuzz SOURCE fuzz/capsule_fuzz.cc LIBRARIES orrery_sim_rocks_hooks orrery_capsule)
