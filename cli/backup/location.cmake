# The places where backups are kept. Included by cli/CMakeLists.txt.
block()
  set(here ${CMAKE_CURRENT_LIST_DIR})
  orrery_library(orrery_backup_location
    SOURCES ${here}/directory_store.cc ${here}/location.cc
    LIBRARIES orrery_object_store orrery_real)
endblock()
