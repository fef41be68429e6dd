orrery_library(orrery_base
  SOURCES assert.cc bytes.cc hex.cc metrics.cc quote.cc random.cc status.cc tunable_size.cc utc_text.cc
  LIBRARIES PkgConfig::isal
  PACKAGED)
orrery_test(orrery_base_test
  SOURCES base_test.cc helpers_test.cc metrics_test.cc status_wire_test.cc tunable_size_test.cc
  LIBRARIES orrery_base)
