orrery_library(orrery_base
  SOURCES assert.cc bytes.cc error_site.cc hex.cc memory_account.cc metrics.cc payload.cc quote.cc random.cc status.cc
    tunable_duration.cc tunable_size.cc utc_text.cc
  LIBRARIES PkgConfig::isal
  PACKAGED)
orrery_library(orrery_due_ranges SOURCES due_ranges.cc key_timers.cc span_set.cc LIBRARIES orrery_base PACKAGED)
orrery_test(orrery_base_test
  SOURCES base_test.cc helpers_test.cc metrics_test.cc status_wire_test.cc tunable_size_test.cc
    due_ranges_test.cc error_site_test.cc tunable_duration_test.cc memory_account_test.cc
  LIBRARIES orrery_base orrery_due_ranges)
