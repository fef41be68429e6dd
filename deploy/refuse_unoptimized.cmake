# cpack reads this file before it builds or packs anything.
if(NOT CPACK_ORRERY_OPTIMIZED)
  message(FATAL_ERROR "This build is unoptimized and must not be packaged. Build the preset `release`, and run "
    "`cpack --config build/release/CPackConfig.cmake`.")
endif()
