# Every library comes from the distribution; ci/packages.txt lists the packages. Whatever is missing or too old ends the
# configuration with one sentence.

# Stops unless each of the variables that follow is true. `package` is Debian's name.
function(orrery_require what package)
  foreach(variable IN LISTS ARGN)
    if(NOT ${variable})
      message(FATAL_ERROR "Orrery needs ${what} (${package} on Debian), which ./ci/deps installs on the systems of docs/operate/platforms.md.")
    endif()
  endforeach()
endfunction()

macro(orrery_find_package name package)
  find_package(${name} ${ARGN} QUIET)
  orrery_require("${name}" ${package} ${name}_FOUND)
endmacro()

macro(orrery_find_module prefix package)
  pkg_check_modules(${prefix} QUIET IMPORTED_TARGET ${ARGN})
  orrery_require("${ARGV2}" ${package} ${prefix}_FOUND)
endmacro()

function(orrery_find_header header package)
  string(MAKE_C_IDENTIFIER "ORRERY_HEADER_${header}" variable)
  find_path(${variable} ${header})
  orrery_require("<${header}>" ${package} ${variable})
endfunction()

if(NOT CMAKE_SYSTEM_NAME STREQUAL Linux OR NOT CMAKE_SIZEOF_VOID_P EQUAL 8 OR CMAKE_CXX_BYTE_ORDER STREQUAL BIG_ENDIAN)
  message(FATAL_ERROR "Orrery needs 64-bit little-endian Linux, such as x86-64 or arm64.")
endif()

include(CheckCXXSourceCompiles)
set(CMAKE_REQUIRED_QUIET ON)
check_cxx_source_compiles([[
  #include <version>
  #if !defined(__GLIBC__) || _GLIBCXX_RELEASE < 16 || __cplusplus < 202302L
  #error
  #endif
  int main() {}
  ]] ORRERY_HAS_TOOLCHAIN)
if(NOT ORRERY_HAS_TOOLCHAIN)
  unset(ORRERY_HAS_TOOLCHAIN CACHE)  # Asked again after an upgrade.
  message(FATAL_ERROR "Orrery needs a C++23 compiler with glibc and the libstdc++ of GCC 16 or later: see docs/operate/platforms.md.")
endif()

find_package(Python3 3.15 QUIET COMPONENTS Interpreter)
if(NOT Python3_FOUND)
  message(FATAL_ERROR "Orrery needs Python 3.15 or later: see docs/operate/platforms.md.")
endif()
find_package(Boost 1.81 CONFIG QUIET COMPONENTS context)
orrery_require("Boost 1.81 or later with Boost.Context" libboost-context-dev Boost_FOUND)
orrery_find_package(Threads libc6-dev)
orrery_find_package(fmt libfmt-dev)
orrery_find_package(spdlog libspdlog-dev)
orrery_find_package(OpenSSL libssl-dev)
orrery_find_package(nlohmann_json nlohmann-json3-dev)
orrery_find_package(pugixml libpugixml-dev)

orrery_find_package(PkgConfig pkgconf)
orrery_find_module(isal libisal-dev libisal)
orrery_find_module(nghttp2 libnghttp2-dev libnghttp2)
orrery_find_module(curl libcurl4-openssl-dev libcurl)
orrery_find_module(zstd libzstd-dev libzstd)
orrery_find_module(md libmd-dev libmd)
orrery_find_module(lua "liblua5.1-0-dev, lua-cjson-dev and lua-bitop-dev" lua5.1 lua5.1-cjson lua5.1-bitop)

orrery_find_header(CLI/CLI.hpp libcli11-dev)
orrery_find_header(cctz/time_zone.h libcctz-dev)
orrery_find_header(csv.h libcsv-dev)
orrery_find_header(doctest/doctest.h doctest-dev)
orrery_find_header(hiredis/hiredis.h libhiredis-dev)
orrery_find_header(toml++/toml.h libtomlplusplus-dev)
orrery_find_header(xxhash.h libxxhash-dev)

# Debian installs libbacktrace among the files of its own GCC. The compiler must not see the other headers in that folder.
file(GLOB gcc_folders /usr/lib/gcc/${CMAKE_SYSTEM_PROCESSOR}-*/*)
find_library(ORRERY_BACKTRACE_LIBRARY backtrace HINTS ${gcc_folders})
find_file(ORRERY_BACKTRACE_HEADER backtrace.h HINTS ${gcc_folders} PATH_SUFFIXES include)
orrery_require(libbacktrace gcc ORRERY_BACKTRACE_LIBRARY ORRERY_BACKTRACE_HEADER)
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/backtrace.h CONTENT "#include \"${ORRERY_BACKTRACE_HEADER}\"\n")

set(ORRERY_ALLOCATOR "")
if(ORRERY_TCMALLOC AND NOT ORRERY_ASAN AND NOT ORRERY_TSAN)
  find_library(ORRERY_TCMALLOC_LIBRARY NAMES tcmalloc_minimal libtcmalloc_minimal.so.4)
  if(ORRERY_TCMALLOC_LIBRARY)
    set(ORRERY_ALLOCATOR ${ORRERY_TCMALLOC_LIBRARY})
  else()
    message(WARNING "orrery will use the slower allocator of the C library: install libtcmalloc-minimal4")
  endif()
endif()
find_library(ORRERY_FLATBUFFERS_LIBRARY flatbuffers)
find_program(ORRERY_FLATC flatc)
orrery_require("FlatBuffers and flatc" "libflatbuffers-dev and flatbuffers-compiler" ORRERY_FLATBUFFERS_LIBRARY ORRERY_FLATC)
find_library(ORRERY_PROTOBUF_LIBRARY protobuf)
find_program(ORRERY_PROTOC protoc)
orrery_require("Protocol Buffers and protoc" "libprotobuf-dev and protobuf-compiler" ORRERY_PROTOBUF_LIBRARY ORRERY_PROTOC)

include(${CMAKE_CURRENT_LIST_DIR}/rocksdb.cmake)
