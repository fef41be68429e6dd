# Build-wide flags and the choices a preset makes.

option(ORRERY_ASAN "AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(ORRERY_TSAN "ThreadSanitizer" OFF)
option(ORRERY_COVERAGE "Line and branch coverage instrumentation" OFF)
option(ORRERY_FUZZERS "libFuzzer targets (clang only)" OFF)
option(ORRERY_TCMALLOC "Link the program orrery with TCMalloc, if it is installed and no sanitizer is on" ON)
option(ORRERY_WERROR "Compile with -Werror. CI does not need it: see compile.sh" OFF)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
endif()

# Assertions are ours and stay on in every build; NDEBUG would only silence the libraries' own.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1")
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")
set(CMAKE_C_FLAGS_RELEASE "-O2 -g1")
set(CMAKE_CXX_FLAGS_QUICK "-O0")
string(COMPARE EQUAL "${CMAKE_BUILD_TYPE}" Quick ORRERY_QUICK)  # See quick.cmake.
# As for the compiler, the last -O decides.
string(TOUPPER ${CMAKE_BUILD_TYPE} type)
string(REGEX MATCH "^.* (-O[^ ]*)" flags " -O0 ${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}}")
string(COMPARE NOTEQUAL "${CMAKE_MATCH_1}" -O0 ORRERY_OPTIMIZED)

# Sources go by their names below the root, whether the compiler is given the whole path or, by ccache, one from the build folder.
file(RELATIVE_PATH ORRERY_ROOT_FROM_BUILD ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR})
add_compile_options(-Wall -Wextra -Wshadow -Wnon-virtual-dtor -Wno-missing-field-initializers
  -fno-omit-frame-pointer -ffp-contract=off -fsigned-char "-ffile-prefix-map=${CMAKE_SOURCE_DIR}/="
  "-ffile-prefix-map=${ORRERY_ROOT_FROM_BUILD}=")
# GCC collects its garbage from 128 MB on, which takes a tenth of its time. A batch stays below 1.5 GB with this.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=900000>)
# Some libraries add this to the targets that link them, and a precompiled header must have been made with it too.
add_compile_options(-pthread)
if(ORRERY_WERROR)
  add_compile_options(-Werror)
endif()

if(ORRERY_ASAN)
  add_compile_options(-fsanitize=address,undefined -fno-sanitize=vptr -fno-sanitize-recover=all)
  add_link_options(-fsanitize=address,undefined)
  add_compile_options(-Og)  # With -O2 the instrumented code takes more than twice as long to compile.
  # Instrumentation makes GCC report this falsely, also inside Boost. The release build keeps the warning.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
endif()
if(ORRERY_TSAN)
  add_compile_options(-fsanitize=thread)
  add_link_options(-fsanitize=thread)
endif()
if(ORRERY_COVERAGE)
  # A target with the property ORRERY_NO_COVERAGE is compiled as in the release build, so the compiler cache has its objects.
  set(counted "$<NOT:$<BOOL:$<TARGET_PROPERTY:ORRERY_NO_COVERAGE>>>")
  add_compile_options("$<${counted}:--coverage;-fprofile-update=atomic>")
  # Else GCC turns simple conditions, and operands of && and ||, into code without branches before it counts them.
  add_compile_options("$<$<AND:${counted},$<CXX_COMPILER_ID:GNU>>:--param=logical-op-non-short-circuit=0;-fno-ssa-phiopt>")
  add_link_options(--coverage)
endif()
if(ORRERY_FUZZERS)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

find_program(ORRERY_CCACHE ccache)
if(ORRERY_CCACHE)
  # Every checkout, and the trees in which mutants are built, find what another has compiled. The exception is what Clang
  # compiles with a precompiled header: that header holds absolute paths, so only a checkout at the same path may use it.
  set(launcher env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1
    CCACHE_SLOPPINESS=pch_defines,time_macros ${ORRERY_CCACHE})  # The last as its manual asks for precompiled headers.
  set(CMAKE_C_COMPILER_LAUNCHER ${launcher})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher})
endif()
add_link_options(-Wl,--build-id)  # The package of debug information needs it, and not every compiler asks for one.
find_program(ORRERY_MOLD mold)
if(ORRERY_MOLD)
  add_link_options(-fuse-ld=mold)
endif()
