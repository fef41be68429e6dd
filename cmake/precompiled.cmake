# Kinds of code. Each has its compiler options and its precompiled header, since compilers insist that the two agree.
#   optimized  what nodes and load generators run
#   packaged   the same, for the shared libraries as well
#   command    command lines and reports; not optimized
#   test       the bodies of tests; not optimized
# The preset `quick` compiles all but tests as the kind `quick`, with one wide header, and tests as `quick_test`.
# A header holds nothing that depends on a target's definitions. Sources include what they use all the same.

option(ORRERY_PCH "Parse the headers of libraries once" ON)

set(common_headers
  algorithm array charconv chrono compare cstddef cstdint cstdio cstring deque functional limits map memory optional
  set span sstream string string_view tuple utility variant vector boost/intrusive/list.hpp fmt/format.h)
set(protobuf_headers
  google/protobuf/generated_message_reflection.h google/protobuf/generated_message_util.h google/protobuf/message.h
  google/protobuf/extension_set.h google/protobuf/repeated_field.h google/protobuf/unknown_field_set.h)
set(ORRERY_optimized_HEADERS ${common_headers} ${protobuf_headers})
set(ORRERY_packaged_HEADERS ${common_headers})
set(ORRERY_command_HEADERS ${common_headers} ${protobuf_headers} filesystem CLI/CLI.hpp nlohmann/json.hpp)
set(ORRERY_test_HEADERS ${common_headers} ${protobuf_headers} doctest/doctest.h)

# Of two copies of an inline function, a linker keeps the first. Only mold can be shown the optimized ones first
# (orrery_link_optimized_first), so with another linker everything is optimized.
if(ORRERY_MOLD)
  set(unoptimized -O0)
endif()
set(ORRERY_optimized_OPTIONS "")
# As quick as without, for nobody may replace single functions, and the library is loaded at the start of a program.
set(ORRERY_packaged_OPTIONS -fPIC -fno-semantic-interposition -ftls-model=initial-exec)
set(ORRERY_command_OPTIONS ${unoptimized})
# Checks without a try block of their own: up to 30 % less time to compile.
set(ORRERY_test_OPTIONS ${unoptimized} -DDOCTEST_CONFIG_SUPER_FAST_ASSERTS)
if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
  set(ORRERY_doctest_OPTIONS -Wno-cpp)  # Under Clang, doctest includes <ciso646>, which libstdc++ warns of.
  # Tests wait in a loop until another fiber sets a variable, which Clang takes for an endless loop.
  list(APPEND ORRERY_test_OPTIONS -Wno-for-loop-analysis ${ORRERY_doctest_OPTIONS})
endif()

set(ORRERY_quick_OPTIONS ${ORRERY_packaged_OPTIONS})
set(ORRERY_quick_HEADERS ${ORRERY_command_HEADERS} fstream mutex thread unordered_map
  rocksdb/db.h rocksdb/env.h rocksdb/file_system.h
  api/proto/accesspb.pb.h api/proto/backuppb.pb.h api/proto/clusterpb.pb.h api/proto/coprocessor.pb.h api/proto/feedpb.pb.h
  api/proto/kvrpcpb.pb.h api/proto/pdpb.pb.h api/proto/tikvpb.pb.h)
# Only tests may see doctest's header, because whoever does must link its library.
set(ORRERY_quick_test_OPTIONS ${ORRERY_quick_OPTIONS} ${ORRERY_test_OPTIONS})
set(ORRERY_quick_test_HEADERS ${ORRERY_quick_HEADERS} doctest/doctest.h)

set(header_kinds optimized packaged command test)
if(ORRERY_QUICK)
  set(header_kinds quick quick_test)
endif()

if(ORRERY_PCH)
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    # GCC sees overruns in std::string that are none; from a precompiled header it does not keep them to itself.
    add_compile_options(-Wno-array-bounds -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread)
  elseif(CMAKE_CXX_COMPILER_ID MATCHES Clang)
    add_compile_options("SHELL:-Xclang -fno-pch-timestamp")  # Else every build folder has another one for the cache.
  endif()
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/precompiled.cc CONTENT "")
  foreach(kind IN LISTS header_kinds)
    add_library(orrery_precompiled_${kind} OBJECT EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/precompiled.cc)
    target_compile_options(orrery_precompiled_${kind} PRIVATE ${ORRERY_${kind}_OPTIONS})
    target_link_libraries(orrery_precompiled_${kind} PRIVATE fmt::fmt)
    set_property(TARGET orrery_precompiled_${kind} PROPERTY ORRERY_NO_COVERAGE ON)  # Counters come after parsing.
    foreach(header IN LISTS ORRERY_${kind}_HEADERS)
      # By name, not through a file in the build folder: its path would keep checkouts from sharing the compiler cache.
      target_precompile_headers(orrery_precompiled_${kind} PRIVATE "$<$<COMPILE_LANGUAGE:CXX>:<${header}$<ANGLE-R>>")
    endforeach()
    if(ORRERY_QUICK)
      target_include_directories(orrery_precompiled_${kind} SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/gen)
      add_dependencies(orrery_precompiled_${kind} orrery_generated)
    endif()
  endforeach()
endif()

# Compiles the target's sources as `kind`, in unity batches.
function(orrery_compile_as target kind)
  if(ORRERY_QUICK AND kind STREQUAL test)
    set(kind quick_test)
  elseif(ORRERY_QUICK)
    set(kind quick)
  endif()
  target_compile_options(${target} PRIVATE ${ORRERY_${kind}_OPTIONS})
  target_include_directories(${target} PUBLIC ${CMAKE_SOURCE_DIR})
  if(ORRERY_QUICK)  # The compiler cache preprocesses the wide header, which includes generated ones.
    target_include_directories(${target} SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/gen)
  endif()
  target_link_libraries(${target} PUBLIC fmt::fmt)
  set_property(TARGET ${target} PROPERTY ORRERY_KIND ${kind})
  set_property(GLOBAL APPEND PROPERTY ORRERY_${kind}_TARGETS ${target})
  file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  if(folder MATCHES "^(faults|sim|workloads)(/|$)")  # The harness, which ci/coverage does not report.
    set_property(TARGET ${target} PROPERTY ORRERY_NO_COVERAGE ON)
  endif()
  orrery_unity(${target})
  if(ORRERY_PCH)
    target_precompile_headers(${target} REUSE_FROM orrery_precompiled_${kind})
  endif()
endfunction()
