# The disk of a simulated node: inodes, crash model, faults. Nothing of RocksDB in here.
orrery_library(orrery_sim_disk
  SOURCES directory_tree.cc disk_control.cc disk_fault.cc fault_rules.cc file_image.cc file_loss.cc sim_disk.cc sim_file.cc
  LIBRARIES orrery_runtime)
orrery_test(orrery_sim_disk_test
  SOURCES file_image_test.cc file_loss_test.cc sim_disk_test.cc
  LIBRARIES orrery_sim_disk)
